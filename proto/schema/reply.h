/* proto/schema/reply.h: an error on its way through a controller's reply. Pure. */
#ifndef PROTO_SCHEMA_REPLY_H
#define PROTO_SCHEMA_REPLY_H

#include "proto/base/err.h"
#include "proto/schema/wire.pb-c.h"

/* REPLY borrows TEXT, which may be empty. */
void mu_reply_set_error(Mu__Reply *reply, int code, enum mu_cause cause, const char *text);
/* Returns the code of REPLY. If that is an error, also stores it in ERR with its cause and text. */
int mu_reply_error(const Mu__Reply *reply, struct mu_err *err);

#endif
