/* sched/job/step_parts.h: stores the steps of a node's final report.
 *
 * The result of a step on other nodes reaches the job's first node through srun. If srun is killed, as at the end of the
 * script, that node can only guess, and marks the row with srun_lost. Each node also reports how its parts ended, and
 * those results replace the guess. Below feature version 5 events have none of these fields. */
#ifndef SCHED_JOB_STEP_PARTS_H
#define SCHED_JOB_STEP_PARTS_H

#include "sched/record/state.h"

void sch__steps_store(struct sch_ev *ev, struct sch_job *j, const Mu__AttemptEnded *report);

/* PART says when the tasks of a step ended on one node. If srun was killed, the step ends no earlier. */
void sch__step_enclose_part(struct sch_ev *ev, struct sch_job *j, uint32_t attempt, const Mu__StepRow *part);

/* When the last step ended, by REPORT and the stored steps. A job without steps has its start here. 0: unknown.
 * Applying the report uses it, so a change needs a new feature version. */
int64_t sch__steps_end_usec(const struct sch_state *st, const struct sch_job *j,
			    const Mu__AttemptEnded *report, const Mu__RunBasis *basis);

/* A copy of the stored row in ARENA, or NULL. */
Mu__StepRow *sch__step_row(const struct sch_state *st, const struct sch_job *j, uint32_t attempt,
			   uint32_t step, struct mu_arena *arena);

enum { SCH_OOM_SIGNAL = 125 }; /* in the status of a step or job that ran out of memory */

#endif
