/* sched/fault/released/evidence.h: finds out whether what failed on one node works on another.
 *
 * Each search visits a bounded number of jobs. Feature version 4 uses the series and sch__launches_elsewhere, so
 * released logs replay through them. */
#ifndef SCHED_FAULT_RELEASED_EVIDENCE_H
#define SCHED_FAULT_RELEASED_EVIDENCE_H

#include "sched/record/state.h"

/* Up to feature version 5, failures on one node that are less than five minutes apart form a series. */
bool sch__in_failure_series(const struct sch_ev *ev, const struct sch_node *n);
/* Notes a failure of the user UID on N, whoever is to blame. A new series resets the counts of N. */
void sch__extend_failure_series(struct sch_ev *ev, struct sch_node *n, uint32_t uid);

/* Whether ROW shows a successful launch. A step is RUNNING already while TaskProlog and the plugins prepare its tasks,
 * which is enough below feature version 5. */
bool sch__step_runs_program(const struct sch_state *st, const Mu__StepRow *row);

/* Whether a job of the same user, which needs what REPORT says is missing, is running or has just completed on another
 * node than N. It must have started at SINCE_USEC or later. */
bool sch__launches_elsewhere(struct sch_ev *ev, const struct sch_job *j, const struct sch_node *n,
			     const Mu__AttemptEnded *report, int64_t since_usec);

/* The same for a job that started at the same moment as J. */
bool sch__launches_with(struct sch_ev *ev, const struct sch_job *j, const struct sch_node *n,
			const Mu__AttemptEnded *report);

/* The row of proto/value/failures.def for the failed launch of REPORT. */
uint32_t sch__launch_failure_code(const Mu__AttemptEnded *report);

/* Whether the script of J runs its program, or has completed. */
bool sch__script_started(struct sch_ev *ev, const struct sch_job *j);

/* The node of the first task that failed in the last failed step of J, or NULL. Valid during the event. */
const char *sch__first_failed_node(struct sch_ev *ev, const struct sch_job *j);

/* Whether an identical job has got past the step of J whose tasks could not start on N. */
bool sch__step_starts_elsewhere(struct sch_ev *ev, const struct sch_job *j, const struct sch_node *n,
				const Mu__AttemptEnded *report);

/* Whether the ended run of J went on for ten minutes after its last failed step, which then does not explain its end.
 * False if it has no failed step, or too many steps to tell. */
bool sch__outlived_failed_steps(const struct sch_state *st, const struct sch_job *j);

/* Whether a job that was requeued after a failure on N has started on another node. IGNORED_UID may be NULL. */
bool sch__failed_job_runs_elsewhere(struct sch_ev *ev, const struct sch_node *n, const uint32_t *ignored_uid);

#endif
