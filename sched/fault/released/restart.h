/* sched/fault/released/restart.h: steers a job that restarts after a hang or with --retries away from the node that stopped it. */
#ifndef SCHED_FAULT_RELEASED_RESTART_H
#define SCHED_FAULT_RELEASED_RESTART_H

#include "sched/record/state.h"

/* The run of J has just ended. If J restarts, the node that stalled or failed first becomes suspect. */
void sch__restart_weigh(struct sch_ev *ev, struct sch_job *j);

#endif
