/* log/client/srv.h: DNS SRV records (RFC 2782). */
#ifndef LOG_CLIENT_SRV_H
#define LOG_CLIENT_SRV_H

#include "proto/base/arena.h"
#include "proto/base/buf.h"

/* Looks NAME up in the resolver's search domains, and blocks meanwhile. Returns the targets as "HOST:PORT,...", lowest
 * priority value first, in ARENA. Weights are ignored. NULL if the reply has none or is malformed. */
const char *srv_lookup(const char *name, struct mu_arena *arena);

#endif
