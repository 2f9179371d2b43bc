/* log/ctld/rpc/peer_release.h: tells the release of a request's sender, and whether the controllers serve it.
 *
 * They serve MU_PREVIOUS_VERSION and every later release. From 0.8.0 on, a sender gives its release in Request.release.
 * Earlier ones name it only in Request.client, as "PROGRAM VERSION". A request with neither field is served, because
 * 0.7.0 sends some of its own without them. Pure. */
#ifndef LOG_CTLD_RPC_PEER_RELEASE_H
#define LOG_CTLD_RPC_PEER_RELEASE_H

#include "proto/base/arena.h"
#include "proto/schema/wire.pb-c.h"

/* The sender's version, such as "0.6.0", in ARENA. It is short and safe to print. NULL if REQUEST does not name it. */
char *ctl_peer_version(const Mu__Request *request, struct mu_arena *arena);

/* NULL if the sender is served. Otherwise the text of its refusal, in ARENA, which says to upgrade Muster on PLACE. */
char *ctl_peer_release_refusal(const Mu__Request *request, const char *place, struct mu_arena *arena);

#endif
