/* log/ctld/site/reservations.h: runs ResvProlog and ResvEpilog on the leader.
 *
 * The leader that applies the begin or end of a reservation runs the program, so it runs at most once, like a trigger.
 * Core thread only. */
#ifndef LOG_CTLD_SITE_RESERVATIONS_H
#define LOG_CTLD_SITE_RESERVATIONS_H

#include "log/ctld/runtime/ctld.h"

/* Call these around applying each entry. */
void ctl_reservations_before_entry(struct ctl *c);
void ctl_reservations_after_entry(struct ctl *c, int64_t entry_usec);

#endif
