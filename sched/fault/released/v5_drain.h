/* sched/fault/released/v5_drain.h: how feature versions up to 5 drain and suspect nodes for the failures of jobs.
 * Released logs replay through this code, so it never changes. */
#ifndef SCHED_FAULT_RELEASED_V5_DRAIN_H
#define SCHED_FAULT_RELEASED_V5_DRAIN_H

#include "sched/fault/drain.h"

enum sch_drain_kind {
	SCH_DRAIN_PLAIN,
	SCH_DRAIN_PROVEN, /* the same job works elsewhere, so the user's limit does not apply */
	SCH_DRAIN_REST,	  /* ends by itself; each rest in a series is twice as long */
	SCH_DRAIN_STUCK,  /* ends when no ended job has anything left on the node */
};

/* Drains N because of what happened to J there, if the limits allow it. */
enum sch_drain_result sch__v5_drain_for_job(struct sch_ev *ev, struct sch_node *n, const struct sch_job *j,
					    enum sch_drain_kind kind, const char *reason);

/* The same for a launch that failed with the code FAILURE. CONFIRMED: a similar job launches elsewhere. */
enum sch_drain_result sch__v5_drain_for_launch(struct sch_ev *ev, struct sch_node *n, const struct sch_job *j,
					       bool confirmed, uint32_t failure,
					       const Mu__AttemptEnded *report);

/* Drains N if REPORT, about a run of J, asks for that. */
void sch__v5_drain_for_report(struct sch_ev *ev, struct sch_node *n, const struct sch_job *j,
			      const Mu__AttemptEnded *report);

/* Makes N suspect (sched/state/suspects.h) because J failed there. That lasts beyond a temporary drain. */
void sch__v5_suspect_node(struct sch_ev *ev, struct sch_node *n, const struct sch_job *j);

/* Ends or prolongs the suspicions of these versions whose time is up. Visits the suspect nodes. */
void sch__v5_suspects_review(struct sch_ev *ev);

#endif
