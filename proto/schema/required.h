/* proto/schema/required.h: the fields without which a part of a request has no meaning.
 *
 * Every field is optional on the wire, and the decoder must accept whatever a log holds. So daemons check requests
 * here. Stored rows can still lack these fields if an earlier release accepted them. Pure. */
#ifndef PROTO_SCHEMA_REQUIRED_H
#define PROTO_SCHEMA_REQUIRED_H

#include <protobuf-c/protobuf-c.h>

#include "proto/base/err.h"

/* 0, or MU_EPROTO with the first such field that MESSAGE lacks at any depth. */
int mu_required_check(const ProtobufCMessage *message, struct mu_err *err);

#endif
