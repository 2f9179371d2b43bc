/* sched/fault/released/quick_failure.h: tells a node on which the tasks of an array fail at once from an array that fails.
 *
 * When the tasks fail, their siblings on other nodes have only just started, if at all. So once the node is suspect,
 * a task that fails there stays COMPLETING, without its resources, until the siblings show whose fault it was. */
#ifndef SCHED_FAULT_RELEASED_QUICK_FAILURE_H
#define SCHED_FAULT_RELEASED_QUICK_FAILURE_H

#include "sched/record/state.h"

enum { SCH_AT_ONCE_SEC = 10, SCH_WORKING_SEC = 30 };

/* The script of J has ended on N, as REPORT says. Sets the verdict_usec of J if its result is to wait. */
void sch__quick_failure_weigh(struct sch_ev *ev, struct sch_job *j, struct sch_node *n,
			      const Mu__AttemptEnded *report);

/* Judges a bounded number of the tasks that are due, and calls SETTLE for each one that waits no longer. */
void sch__quick_failures_judge(struct sch_ev *ev, void (*settle)(struct sch_ev *ev, struct sch_job *j));

#endif
