/* sched/fault/drain.h: automatic drains and their limits.
 *
 * A drain counts against the limits until the node is back in service, or an operator sets its state or reason.
 * Checking a limit visits every node once. */
#ifndef SCHED_FAULT_DRAIN_H
#define SCHED_FAULT_DRAIN_H

#include "sched/record/state.h"

enum sch_drain_result {
	SCH_DRAINED,	      /* now, or before */
	SCH_DRAIN_USER_LIMIT, /* MusterDrainUserPercent */
	SCH_DRAIN_LIMIT,      /* MusterDrainPercent */
};

struct sch_drain {
	const char *reason;
	int64_t until_usec; /* it is a rest, which ends by itself then; 0: it lasts */
	bool ends_with_job; /* it ends when no ended job has anything left on the node */
	bool passes_user_limit, passes_cluster_limit;
	Mu__DrainCause cause;
};

/* Drains N whatever the limits say, for hardware that must not be used. */
void sch__node_drain(struct sch_ev *ev, struct sch_node *n, const char *reason);

/* Whether MusterDrainPercent allows another automatic drain. */
bool sch__drain_has_room(const struct sch_state *st);

/* Drains N because of what happened to J there, if the limits allow it. */
enum sch_drain_result sch__drain_within_limits(struct sch_ev *ev, struct sch_node *n, const struct sch_job *j,
					       const struct sch_drain *drain);

/* What that would return for a lasting drain. Pure. */
enum sch_drain_result sch__drain_foresee(const struct sch_state *st, const struct sch_node *n,
					 const struct sch_job *j, const struct sch_drain *drain);

/* Notes that a limit kept N from being drained for JOB at USEC; 0: it has not. */
void sch__drain_set_withheld(struct sch_state *st, struct sch_node *n, int64_t usec, uint32_t job);

/* Ends the drains that have waited for jobs to leave. Visits the drained nodes. */
void sch__drains_review(struct sch_ev *ev);

/* An operator sets the state or reason of N. The caller updates the node's indexes. */
void sch__drain_take_over(struct sch_ev *ev, struct sch_node *n);

/* Ends the rest of N, and nothing else that keeps it out of service. */
void sch__rest_end(struct sch_ev *ev, struct sch_node *n);
/* The same where the limit of the user of J turns out to apply. */
void sch__rest_withhold(struct sch_ev *ev, struct sch_node *n, const struct sch_job *j);

/* N has released a run. Clears NodeRow.survivors if no ended run is left. */
void sch__survivors_review(struct sch_state *st, struct sch_node *n);

#endif
