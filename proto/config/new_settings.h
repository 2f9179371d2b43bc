/* proto/config/new_settings.h: a setting that Muster cannot honor may stay in a cluster, but not come into one. Pure. */
#ifndef PROTO_CONFIG_NEW_SETTINGS_H
#define PROTO_CONFIG_NEW_SETTINGS_H

#include "proto/base/arena.h"
#include "proto/base/err.h"
#include "proto/schema/wire.pb-c.h"

/* The unsupported settings of ASK that ACTIVE, which may be NULL, is not known to have. One with an empty key is always among them. */
Mu__KeyList mu_conf_new_settings(const Mu__ReconfigureAsk *ask, const Mu__Config *active,
				 struct mu_arena *arena);
/* Fails with the message of the first of them. */
int mu_conf_check_new_settings(const Mu__ReconfigureAsk *ask, const Mu__Config *active, struct mu_err *err);

#endif
