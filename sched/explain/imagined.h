/* sched/explain/imagined.h: a job as it would be after a submission or an update. The scheduler's searches can try it,
 * although it is not in the state. Its memory is in an arena. */
#ifndef SCHED_EXPLAIN_IMAGINED_H
#define SCHED_EXPLAIN_IMAGINED_H

#include "sched/record/state.h"

/* Points into itself, and so cannot be copied. */
struct sch_imagined {
	struct sch_job job;
	struct sch_job_rare rare;
	struct sch_shape shape;
};

/* A new job of AUTHOR. WANT is what sch__resolve makes of SPEC. */
void sch__imagine(const struct sch_state *st, const Mu__JobSpec *spec, const Mu__Author *author,
		  const struct sch_want *want, struct mu_arena *arena, struct sch_imagined *ret);
/* Makes that job the pending job OLD after an update: it has its ID, its age and its array. */
void sch__imagine_as_update(const struct sch_state *st, const Mu__JobSpec *spec, const struct sch_job *old,
			    struct sch_imagined *imagined);

struct sch_start_now {
	int64_t
	    start_usec; /* now, or later if it has to wait for its victims; 0: it has to wait for others */
	bool preempts;
	uint32_t reason; /* if it has to wait */
	char *nodes;
};
/* What the next cycle would do with JOB; see sched/backfill/preview.h. Subtracts its work from *STEPS_LEFT. */
struct sch_start_now sch__try_start(const struct sch_state *st, const struct sch_job *job,
				    int64_t *steps_left, struct mu_arena *arena);

#endif
