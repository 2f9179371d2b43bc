/* sched/fault/requeue_plan.h: the terms on which a requeued job is pending again. */
#ifndef SCHED_FAULT_REQUEUE_PLAN_H
#define SCHED_FAULT_REQUEUE_PLAN_H

#include <stdbool.h>
#include <stdint.h>

/* Feature version 4 stores these numbers in JobRow.requeue_cause. */
enum sch_requeue_cause {
	SCH_REQUEUE_BY_STATE = 0, /* a fault after NODE_FAIL and PREEMPTED, else a request */
	SCH_REQUEUE_REQUEST = 1,
	SCH_REQUEUE_LAUNCH = 2,
	SCH_REQUEUE_PROLOG = 3,
};

struct sch_requeue_plan {
	int64_t delay_usec;
	int64_t limit_sec;    /* of the next run, with --time-left; 0: as requested */
	uint32_t hold_reason; /* REASON_None: it is not held */
	const char *detail;   /* of its pending reason, valid during the event; may be NULL */
	bool goes_first;
	bool expedited; /* resume.h */
};

#endif
