/* sched/watchdog_status.h: what the controllers tell a node's watchdog. See sched/node/freeze.h. */
#ifndef SCHED_WATCHDOG_STATUS_H
#define SCHED_WATCHDOG_STATUS_H

#include "proto/schema/wire.pb-c.h"
#include "sched/sched.h"

/* The time-out that the watchdog of the node in ROW is to follow. 0: none. */
uint32_t sch_watchdog_sec(const struct sch_state *st, const Mu__NodeRow *row);

/* The present witnesses, without a hash, in ARENA. Visits every node. */
Mu__Witnesses *sch_witnesses(const struct sch_state *st, struct mu_arena *arena);

#endif
