/* sched/job/run_outcome.h: decides what a node's report of a run's end means for the job (sched/outcome.h).
 *
 * The first cause is the result. A report ends a run that has no cause yet. It replaces a stored cause only if it proves
 * that its own came first. This policy runs on the leader and never in replay, so it can change without a feature version. */
#ifndef SCHED_JOB_RUN_OUTCOME_H
#define SCHED_JOB_RUN_OUTCOME_H

#include "sched/record/state.h"

/* The facts on which the outcome of REPORT rests. Replay compares them, so their meaning is fixed. */
Mu__RunBasis sch__run_basis(const struct sch_state *st, const Mu__AttemptEnded *report);

/* Whether REPORT has the status of the script of the latest run of J. Only a first component has a script. */
bool sch__reports_script(const struct sch_job *j, const Mu__AttemptEnded *report);

#endif
