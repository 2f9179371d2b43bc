/* sched/backfill/kept_places.h: a job within its quota keeps its place while it is about to become eligible (upcoming.h).
 *
 * At its turn among the jobs within a quota, it gets a claim on the place where it would start or reclaim, and counts under
 * its limits. Nobody is preempted for it yet. The claim is in no row: each slice makes it anew. */
#ifndef SCHED_BACKFILL_KEPT_PLACES_H
#define SCHED_BACKFILL_KEPT_PLACES_H

#include "sched/backfill/cycle.h"

struct sch_kept_places {
	struct mu_map jobs;	/* those whose turn is yet to come, by queue key */
	struct sch_list claims; /* struct sch_plan, in the cycle's arena */
	uint32_t searches;
};

void sch__kept_places_init(struct sch_cycle *c, struct sch_kept_places *ret);
void sch__kept_places_done(struct sch_kept_places *kept);
/* Serves the jobs that are ahead of the queue key BEFORE_KEY. */
void sch__keep_places(struct sch_cycle *c, struct sch_kept_places *kept, uint64_t before_key);
/* For a preview of JOB in PART: serves those that go before it, and returns their claims. */
struct sch_list sch__keep_places_from(struct sch_cycle *c, const struct sch_job *job,
				      const struct sch_part *part);

#endif
