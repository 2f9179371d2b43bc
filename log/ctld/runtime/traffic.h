/* log/ctld/runtime/traffic.h: counts this controller's requests by type and by user, and limits each user's
 * rate (proto/config/rate_limit.h). One table serves the process. Any thread. */
#ifndef LOG_CTLD_RUNTIME_TRAFFIC_H
#define LOG_CTLD_RUNTIME_TRAFFIC_H

#include "proto/base/arena.h"
#include "proto/schema/wire.pb-c.h"

/* Takes the limit from the value of SlurmctldParameters. */
void ctl_traffic_configure(const Mu__Config *config);
/* Takes one of UID's tokens and returns 0, or returns the milliseconds until there is one. */
unsigned ctl_traffic_take_token(uint32_t uid, int64_t now_msec);
/* Counts an answered REQUEST. The time that a long poll waits is not counted. */
void ctl_traffic_count(const Mu__Request *request, uint32_t uid, uint64_t took_usec);
/* Fills in the counts, in ARENA: of all users, or only of the one that ONLY_UID points to. */
void ctl_traffic_report(const uint32_t *only_uid, struct mu_arena *arena, Mu__DiagReply *ret);
/* Forgets the counts. Rate limits are not affected. */
void ctl_traffic_reset(void);
/* For how long requests have been counted. */
int64_t ctl_traffic_age_usec(void);

#endif
