/* sched/backfill/preview.h: what the next cycle would do with one job, by the cycle's own search and rights. This is for
 * readers, and decides nothing. The job need not be in the state. */
#ifndef SCHED_BACKFILL_PREVIEW_H
#define SCHED_BACKFILL_PREVIEW_H

#include "sched/backfill/cycle.h"

struct sch_preview {
	int64_t start_usec; /* now, or when its victims have left; 0: it has to wait */
	bool preempts;
	const struct sch_pick *pick; /* in the cycle's arena */
	uint32_t count;
	uint32_t reason; /* if it has to wait */
};

/* Opens C as a cycle is before it serves its first job. Close it with sch__cycle_close. */
void sch__preview_open(struct sch_cycle *c, const struct sch_state *st, struct mu_arena *arena);

/* JOB is eligible and not heterogeneous. It takes the place of the job with its ID, if the state has one. This moves C
 * down the queues, so each job needs a cycle of its own. */
struct sch_preview sch__preview(struct sch_cycle *c, const struct sch_job *job);

#endif
