/* log/ctld/runtime/clock.h: interface of clock.c. */
#ifndef LOG_CTLD_RUNTIME_CLOCK_H
#define LOG_CTLD_RUNTIME_CLOCK_H

#include "log/ctld/runtime/ctld.h"

int64_t ctl_stamp(struct ctl *c); /* the time for the next entry */
/* The cluster's time, or the wall clock while that is unverified. Any thread. */
int64_t ctl_now_usec(const struct ctl *c);
/* Our wall clock, or the median of the controllers' if that is more than 5 s away. */
int64_t ctl_common_wall_usec(const struct ctl *c);
void ctl_clock_housekeeping(struct ctl *c);
void ctl_clock_heard(struct ctl *c, uint64_t from, struct mu_view bytes);
struct log_member ctl_member_by_id(struct ctl *c, uint64_t id); /* zeroed if there is none */
/* Sends a message of KIND to every other member. It may be lost. */
void ctl_peers_send(struct ctl *c, uint16_t kind, struct mu_view bytes);
struct ctl_peer *ctl_peer_of(struct ctl *c, uint64_t id);
/* From WALL_USEC, our clock, to the peer's. */
int64_t ctl_peer_offset_usec(const struct ctl_peer *p, int64_t wall_usec);
/* False for a peer whose clock is further from the median than a leader's may be. */
bool ctl_peer_clock_good(const struct ctl *c, const struct ctl_peer *p);

#endif
