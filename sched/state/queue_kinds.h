/* sched/state/queue_kinds.h: the jobs of a partition's queue by group, kind and place in the queue.
 *
 * The jobs of a *group* have one association and QOS, so they count under the same limits. The jobs of a *kind* also
 * have the same shape and licenses, so they need the same amounts of those limits. The index is derived from the rows.
 * It is also kept while no limits are enforced, so that a reconfiguration need not visit the pending jobs. */
#ifndef SCHED_STATE_QUEUE_KINDS_H
#define SCHED_STATE_QUEUE_KINDS_H

#include "sched/record/state.h"

/* Groups and kinds are hashes of the rows' contents. No decision may depend on their order. */
struct sch_kind_place {
	uint64_t group, kind;
	uint64_t key; /* in the partition's queue */
};

/* JOB enters or leaves the queue of PART at KEY. Its group and kind must not change in between. */
void sch__kinds_add(struct sch_part *part, struct sch_job *job, uint64_t key);
void sch__kinds_remove(struct sch_part *part, const struct sch_job *job, uint64_t key);
/* Returns the first job at or after PLACE, and moves PLACE to it. NULL if there is none. */
const struct sch_job *sch__kinds_seek(const struct sch_part *part, struct sch_kind_place *place);
/* For tests: whether the index has exactly the jobs of the queue, each at its place. */
bool sch__kinds_match_queue(const struct sch_part *part);

#endif
