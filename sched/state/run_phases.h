/* sched/state/run_phases.h: the phases that a node has reported of its runs, for muster why. They decide nothing.
 *
 * They are kept in the node's row for as long as the run holds the node, so a report costs the same for a job of any
 * width. */
#ifndef SCHED_STATE_RUN_PHASES_H
#define SCHED_STATE_RUN_PHASES_H

#include "sched/record/state.h"

/* The run of REPORT, which is one of J, must hold N. False if the report is repeated or overtaken; otherwise the
 * caller touches N. */
bool sch__run_phase_record(struct sch_node *n, const struct sch_job *j, const Mu__StepsReported *report,
			   int64_t now_usec);
/* The caller touches N. */
void sch__run_phase_forget(struct sch_node *n, uint32_t job, uint32_t attempt);

#endif
