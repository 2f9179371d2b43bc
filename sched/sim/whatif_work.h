/* sched/sim/whatif_work.h: how much work a job has left, in a history that interrupts it at other times than the record.
 *
 * A stage of a job is a series of runs up to one that ends by itself or by a person's request. The others are cut short by a
 * preemption or a lost node, and each next run resumes from the last checkpoint. The work of a stage is thus what its
 * interrupted runs have saved, plus its last run. A replay does the same stages, and reports a checkpoint wherever in that
 * work the record has one. */
#ifndef SCHED_SIM_WHATIF_WORK_H
#define SCHED_SIM_WHATIF_WORK_H

#include "sched/sim/whatif_int.h"

/* Where the run after the recorded RUN begins. */
struct whatif_progress whatif__progress_after(const struct whatif_attempt *run);
/* For a job whose last run was as recorded, and whose next is the recorded run NEXT, or NULL if there is none. Assumed
 * checkpoints may have saved more than the record has. */
void whatif__take_recorded_progress(struct whatif_tale *t, const struct whatif_attempt *next);
/* The last run of the stage in which the other history has T; NULL if the record does not see that stage through. */
struct whatif_attempt *whatif__last_of_stage(const struct whatif_tale *t);
/* How much longer than the recorded run LAST the present run of T takes in the other history, including the perturbation
 * by SEED. LIMIT_USEC is 0 if the job has no time limit. */
int64_t whatif__extra_usec(const struct whatif_tale *t, const struct whatif_attempt *last, int64_t limit_usec,
			   uint64_t seed);

#endif
