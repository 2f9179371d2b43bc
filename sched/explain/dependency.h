/* sched/explain/dependency.h: follows the dependencies of a pending job to the job that they really wait for. */
#ifndef SCHED_EXPLAIN_DEPENDENCY_H
#define SCHED_EXPLAIN_DEPENDENCY_H

#include "proto/value/depend.h"
#include "sched/explain/describe.h"

/* A job, or one task of a record that may have several. */
struct sch_job_task {
	const struct sch_job *job;
	bool has_task;
	uint32_t task; /* its index */
};

/* Of an array's record JOB, the task with the index *TASK, or for NULL the next. */
struct sch_job_task sch__job_task(const struct sch_job *job, const uint32_t *task);
Mu__WaitJob *sch__describe_task(struct sch_job_task task, struct mu_arena *arena);

/* What ITEM of WAITER waits for; no job if that is no longer known. If it waits for all tasks of an array, this is the
 * record that has failed or will end last, without has_task. */
struct sch_job_task sch__awaited_job(const struct sch_state *st, struct sch_job_task waiter,
				     const struct mu_depend *item);

/* Lists the other jobs with the name of J that are between the first one and J. */
void sch__describe_namesakes(const struct sch_state *st, const struct sch_job *j, int64_t *steps_left,
			     struct mu_arena *arena, Mu__Obstacle *ret);

/* Sets RET's root and failed for a dependency on PARENT, which is pending. Of several roots, it names the one that is
 * hardest to remove. Returns true if PARENT stays pending for ever. Subtracts its work from *STEPS_LEFT, a step for
 * each dependency and each task looked at, and stops when none is left. */
bool sch__describe_root(const struct sch_state *st, struct sch_job_task parent, int64_t *steps_left,
			struct mu_arena *arena, Mu__Obstacle *ret);

#endif
