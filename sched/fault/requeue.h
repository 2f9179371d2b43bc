/* sched/fault/requeue.h: when a requeued job may start again, and when it is held instead. */
#ifndef SCHED_FAULT_REQUEUE_H
#define SCHED_FAULT_REQUEUE_H

#include "sched/record/state.h"

/* The numbers are stored in JobRow.requeue_cause. */
enum sch_requeue_cause {
	SCH_REQUEUE_BY_STATE = 0, /* a fault after NODE_FAIL and PREEMPTED, else a request */
	SCH_REQUEUE_REQUEST = 1,
	SCH_REQUEUE_LAUNCH = 2,
	SCH_REQUEUE_PROLOG = 3,
};

struct sch_requeue_plan {
	int64_t delay_usec;
	uint32_t hold_reason; /* REASON_None: it is not held */
	const char *detail;   /* of its pending reason, in the event's arena; may be NULL */
	bool goes_first;
	bool expedited; /* resume.h */
};

/* Call once for each requeue, while J still has the times and state of its run. Updates the job's counters. */
struct sch_requeue_plan sch__requeue_plan(struct sch_ev *ev, struct sch_job *j);

/* Sets the priority, eligible time and reason of J, which is pending and not in the queues. */
void sch__requeue_apply(struct sch_ev *ev, struct sch_job *j, const struct sch_requeue_plan *plan);

#endif
