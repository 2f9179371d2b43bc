/* sched/fault/released/cleanup.h: weighs what a node finds when it cleans up after a run: a failed Epilog or health check,
 * processes that survive SIGKILL, or a spool directory that cannot be written. */
#ifndef SCHED_FAULT_RELEASED_CLEANUP_H
#define SCHED_FAULT_RELEASED_CLEANUP_H

#include "sched/record/state.h"

/* Call for each REPORT about A, before A is released. HAS_ENDED_RUN: it was weighed as a failed launch. */
void sch__cleanup_reported(struct sch_ev *ev, struct sch_job *j, const struct sch_alloc *a,
			   const Mu__AttemptEnded *report, bool has_ended_run);

/* N could not write to its spool directory while J ran. */
void sch__spool_failed(struct sch_ev *ev, struct sch_job *j, struct sch_node *n);

#endif
