/* sched/select/occupants.h: lists for one node of the timeline cache what its running jobs hold and would lose. */
#ifndef SCHED_SELECT_OCCUPANTS_H
#define SCHED_SELECT_OCCUPANTS_H

#include "sched/record/timeline_cache.h"

/* What A holds, in parts of a GPU. Without GPUs that is its share of the node's, or on a node without any, an eighth for each CPU. */
enum { SCH_GPU_SIZE = 1024 };
uint64_t sch__alloc_size(const struct sch_alloc *a);
uint64_t sch__alloc_gpus(const struct sch_alloc *a);

/* Empties the list of N. */
void sch__occupants_reset(struct sch_timeline_cache *cache, const struct sch_node *n);
/* Adds the running JOB, which has A of one node and SIZE in all. */
void sch__occupants_add(const struct sch_state *st, struct sch_timeline_cache *cache,
			const struct sch_job *job, const struct sch_alloc *a, uint64_t size);

#endif
