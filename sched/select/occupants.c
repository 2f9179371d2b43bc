/* sched/select/occupants.c: see occupants.h. */
#include "sched/select/occupants.h"

#include <stdlib.h>

#include "proto/base/min_max.h"
#include "sched/state/account.h"
#include "sched/state/account_quota.h"
#include "sched/state/checkpoint.h"
#include "sched/state/queue.h"
#include "sched/state/room.h"

enum { CPU_SIZE = SCH_GPU_SIZE / 8 };

uint64_t sch__alloc_gpus(const struct sch_alloc *a)
{
	uint64_t gpus = 0;

	for (uint32_t i = 0; i < a->got_count; i++)
		if (a->node->gpu_entries >> a->got[i].entry & 1)
			gpus += a->got[i].count;
	return gpus;
}

uint64_t sch__alloc_size(const struct sch_alloc *a)
{
	const struct sch_node *n = a->node;
	uint64_t gpus = sch__alloc_gpus(a);

	if (gpus)
		return gpus * SCH_GPU_SIZE;
	if (n->gpus)
		return 1 + (uint64_t)a->cpus * n->gpus * SCH_GPU_SIZE / n->row->cpus;
	return (uint64_t)a->cpus * CPU_SIZE;
}

static bool is_leaving(const struct sch_job *job)
{
	return job->state == JOB_COMPLETING || job->run->preempt_end_usec || job->run->reclaim.due_usec;
}

void sch__occupants_reset(struct sch_timeline_cache *cache, const struct sch_node *n)
{
	struct sch_occupants *list = &cache->occupants[n->rank];

	if (n->hold_count > list->cap) {
		list->cap = MU_MAX(n->hold_count, 2 * list->cap);
		free(list->v);
		list->v = malloc(list->cap * sizeof(*list->v));
		if (!list->v)
			abort();
	}
	list->count = 0;
	list->cpus = n->row->cpus;
	list->gpus = n->gpus;
	list->mem_mib = n->row->real_memory_mib;
	mu_bits_clear(&cache->with_leaving, n->rank);
	for (uint32_t i = 0; i < n->hold_count; i++)
		if (is_leaving(n->hold[i].job))
			mu_bits_set(&cache->with_leaving, n->rank);
}

static void add_standing(const struct sch_state *st, const struct sch_job *job, struct sch_occupant *occupant)
{
	const struct sch_holding *holding = job->run->holding;

	occupant->is_pinned = sch__refuses_to_borrow(st, job);
	occupant->has_holding = holding != NULL;
	occupant->has_guarantee = holding && holding->load.leaf->guarantees;
	/* A heterogeneous job borrows as soon as one of its components does. */
	occupant->is_safe =
	    occupant->is_pinned || (!job->het_count && job->run->homes && job->run->homes->level == 1);
	occupant->is_protected =
	    occupant->is_safe && occupant->has_guarantee && !job->het_count &&
	    holding->load.leaf == sch__account_leaf(st->accounts.quotas, sch__assoc(st, job->assoc));
}

void sch__occupants_add(const struct sch_state *st, struct sch_timeline_cache *cache,
			const struct sch_job *job, const struct sch_alloc *a, uint64_t size)
{
	if (is_leaving(job) || a->parked || sch__is_overlapped(a))
		return;
	struct sch_occupants *list = &cache->occupants[a->node->rank];
	struct sch_occupant *occupant = &list->v[list->count++];

	*occupant = (struct sch_occupant){
	    .qos = job->qos,
	    .partition = job->partition,
	    .unsaved_since_usec = sch__work_unsaved_since(job),
	    .exempt_until_usec = job->run->preempt_eligible_usec,
	    .end_usec = sch__line_end_usec(job),
	    .mem_mib = (uint32_t)MU_MIN(a->mem_mib, (uint64_t)UINT32_MAX),
	    .size = (uint32_t)MU_MIN(size, (uint64_t)UINT32_MAX),
	    .priority = job->priority,
	    .nice = job->spec->nice,
	    .cpus = a->share ? 0 : a->cpus,
	    .nodes = job->run->alloc_count,
	    .gpus = (uint16_t)MU_MIN(sch__alloc_gpus(a), (uint64_t)UINT16_MAX),
	    .reclaims = (uint8_t)MU_MIN(job->run->recovery.reclaims, (uint32_t)UINT8_MAX),
	    .is_in_reservation = sch__rare(job)->resv != NULL};
	occupant->is_replica = sch__rare(job)->replica != NULL;
	if (st->accounts.quotas)
		add_standing(st, job, occupant);
}
