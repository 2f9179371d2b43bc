/* sched/explain/dependency.h: follows the dependencies of a pending job to the job that they really wait for. */
#ifndef SCHED_EXPLAIN_DEPENDENCY_H
#define SCHED_EXPLAIN_DEPENDENCY_H

#include "proto/value/depend.h"
#include "sched/explain/describe.h"

/* The job or task that ITEM of J waits for; NULL if it is no longer known. */
const struct sch_job *sch__awaited_job(const struct sch_state *st, const struct sch_job *j,
				       const struct mu_depend *item);

/* Sets RET's root and failed for a dependency on PARENT, which is pending. Of several roots, it names the one that is
 * hardest to remove. Returns true if PARENT stays pending for ever. Subtracts its work from *STEPS_LEFT, a step for
 * each dependency and each task looked at, and stops when none is left. */
bool sch__describe_root(const struct sch_state *st, const struct sch_job *parent, int64_t *steps_left,
			struct mu_arena *arena, Mu__Obstacle *ret);

#endif
