/* log/ctld/watch/peer_status.h: controllers tell each other their health and their time. Core thread only. */
#ifndef LOG_CTLD_WATCH_PEER_STATUS_H
#define LOG_CTLD_WATCH_PEER_STATUS_H

#include "log/ctld/runtime/ctld.h"

/* Adds what a higher module has to tell. */
typedef void (*ctl_peer_status_fn)(struct ctl *c, struct mu_arena *arena, Mu__PeerStatus *status);

void ctl_peer_status_housekeeping(struct ctl *c, ctl_peer_status_fn describe);
void ctl_peer_status_receive(struct ctl *c, uint64_t from, struct mu_view bytes);
/* What controller ID has sent within the last seconds, or NULL. */
const Mu__PeerStatus *ctl_peer_status(const struct ctl *c, uint64_t id);
/* Whether another controller ID is in reach and does not say that it is unavailable. */
bool ctl_peer_is_available(const struct ctl *c, uint64_t id);
/* Puts the problems of this controller and of its peers into PING, which must be sent in this turn of the loop. */
void ctl_list_problems(const struct ctl *c, struct mu_arena *arena, Mu__PingReply *ping);

#endif
