/* sched/fault/node_loss.h: tells a job that lost a node from one that failed by itself.
 *
 * A script usually fails seconds after a node dies, long before the controllers give that node up. So a failure is
 * provisional until every node has confirmed the end of the run. If a node is lost instead, or reports that it
 * killed the tasks, the run ends as NODE_FAIL. Below SCH_LEVEL_BLAME these functions do nothing. */
#ifndef SCHED_FAULT_NODE_LOSS_H
#define SCHED_FAULT_NODE_LOSS_H

#include "sched/fault/run_end.h"
#include "sched/record/state.h"

/* Whether REPORT says that the node, and not the job, ended tasks or could not start them. */
bool sch__reports_loss(const struct sch_state *st, const Mu__AttemptEnded *report);

/* Names N as the node that ended the run of J, and counts that against MaxBatchRequeue if J may be the cause. */
void sch__loss_record(struct sch_ev *ev, struct sch_job *j, const struct sch_node *n);

/* Marks A if REPORT says that a fault of its node killed tasks. A batch host that was given up may only be silent, and
 * its late report must not hide that fault. */
void sch__loss_note_killed_tasks(const struct sch_state *st, struct sch_alloc *a,
				 const Mu__AttemptEnded *report);

/* Whether the last step of J that had tasks on the node of A has failed or was cut off. */
bool sch__last_step_failed(const struct sch_state *st, const struct sch_job *j, const struct sch_alloc *a);

/* The node of A has failed. If that explains the provisional end of J, all its components end as NODE_FAIL. */
void sch__loss_revise_end(struct sch_ev *ev, struct sch_job *j, const struct sch_alloc *a);
/* The same for another CAUSE whose state is NODE_FAIL. */
void sch__loss_revise_end_as(struct sch_ev *ev, struct sch_job *j, const struct sch_alloc *a,
			     enum sch_end_cause cause);

/* Whether those two would change the end of J. */
bool sch__loss_would_revise(struct sch_ev *ev, const struct sch_job *j, const struct sch_alloc *a);

/* The batch host of J was given up, and reports that the script ended in STATE. Whether the loss of another node of J
 * explains that end. */
bool sch__loss_explains_late_end(struct sch_ev *ev, const struct sch_job *j, uint32_t state);

/* Whether a node of any component of J, or a sibling (quick_failure.h), can still change how it ends. */
bool sch__loss_possible(const struct sch_state *st, const struct sch_job *j);

/* Makes the provisional end of J final. */
void sch__loss_rule_out(struct sch_state *st, struct sch_job *j);

#endif
