/* sched/select/timeline_update.c: see timeline_update.h. */
#include "sched/select/timeline_update.h"

#include <assert.h>
#include <stdlib.h>

#include "sched/gres/gpu_index.h"
#include "sched/gres/gpu_shares.h"
#include "sched/select/occupants.h"
#include "sched/state/plan.h"
#include "sched/state/queue.h"
#include "sched/state/room.h"

static void *zeroed(size_t count, size_t size)
{
	void *memory = calloc(count, size);

	if (!memory)
		abort();
	return memory;
}

static struct sch_free_gpus free_gpus(const struct sch_node *n)
{
	uint64_t taken = sch__room_whole_gpus(&n->room, n);
	uint32_t shares = 0;

	/* Shares that belong to no GPU are only counted, like any other GRES. */
	for (uint32_t e = 0; e < n->row->n_gres; e++)
		if (sch__share_kind(n->row->gres[e]->name) != SCH_SHARE_NONE && !sch__is_gpu_share(n, e))
			shares = UINT32_MAX;
	for (uint32_t g = 0; n->sharing && g < n->sharing->gpu_count; g++) {
		const struct sch_gpu_load *load = &n->room.load[g];

		taken += !load->whole && (load->shares[SCH_SHARE_SHARD] || load->shares[SCH_SHARE_MPS]);
		for (enum sch_share_kind kind = 0; kind < SCH_SHARE_KINDS; kind++) {
			uint32_t left = sch__shares_free(n, n->room.load, kind, g);

			shares = left > shares ? left : shares;
		}
	}
	return (struct sch_free_gpus){n->gpus > taken ? (uint32_t)(n->gpus - taken) : 0, shares};
}

static void reset_node(const struct sch_state *st, struct sch_timeline_cache *cache, const struct sch_node *n)
{
	struct sch_end_storage *s = &cache->storage[n->rank];
	struct sch_end_storage now = {n, .offer_key = n->offer_key,
				      .is_future = n->row->base_state == NODE_FUTURE, .is_usable = n->usable,
				      .has_drained_gpus = mu_bits_test(&st->gpu_drained, n->rank)};
	size_t each = sizeof(s->end[0]) + n->row->n_gres * sizeof(uint64_t) +
		      (n->sharing ? n->sharing->gpu_count * sizeof(struct sch_gpu_load) : 0);

	if (s->is_future != now.is_future || memcmp(&s->offer_key, &now.offer_key, sizeof now.offer_key) != 0)
		sch__timeline_cache_drop_answers(st);
	if (s->is_usable != now.is_usable || s->has_drained_gpus || now.has_drained_gpus)
		cache->node_states++;
	free(s->end);
	*s = now;
	s->end = n->hold_count ? zeroed(n->hold_count, each) : NULL;
	cache->updated_by[n->rank] = cache->updates;
	cache->first[n->rank] = NULL;
	sch__occupants_reset(cache, n);
	cache->gpus[n->rank] = free_gpus(n);
	(cache->gpus[n->rank].whole ? mu_bits_set : mu_bits_clear)(&cache->with_whole, n->rank);
	(cache->gpus[n->rank].shares ? mu_bits_set : mu_bits_clear)(&cache->with_shares, n->rank);
}

/* What A holds, for the next free element of S. */
static struct sch_use use_of(const struct sch_end_storage *s, const struct sch_alloc *a)
{
	const struct sch_node *n = a->node;
	uint64_t *counts = (uint64_t *)(s->end + n->hold_count);
	struct sch_gpu_load *loads = (struct sch_gpu_load *)(counts + n->hold_count * n->row->n_gres);
	struct sch_use use = {.cpus = a->parked ? 0 : mu_bits_count(&a->cpu),
			      .mem_mib = a->mem_mib,
			      .exclusive = n->room.exclusive && !a->parked,
			      .parked = a->parked,
			      .share = a->share,
			      .share_cpu = a->share && !a->parked ? &a->cpu : NULL};

	use.cores = (use.cpus + n->tpc - 1) / n->tpc;
	if (!a->got_count)
		return use;
	use.gres = counts + s->count * n->row->n_gres;
	use.load = n->sharing ? loads + (size_t)s->count * n->sharing->gpu_count : NULL;
	for (uint32_t i = 0; i < a->got_count; i++) {
		use.gres[a->got[i].entry] += a->got[i].count;
		if (use.load)
			sch__load_add_got(n, use.load, &a->got[i], 1);
		for (size_t k = 0; k < n->row->n_gpu_drain; k++)
			if (mu_bits_test(&a->got[i].index, n->row->gpu_drain[k]->index))
				sch__use_drop_drained(n, a->got[i].entry, n->row->gpu_drain[k]->index, &use);
	}
	return use;
}

static bool ends_before(const struct sch_line_end *a, const struct sch_line_end *b)
{
	return a->at_usec != b->at_usec ? a->at_usec < b->at_usec : a->job->id > b->job->id;
}

static void add_end(struct sch_timeline_cache *cache, const struct sch_job *j, const struct sch_part *part,
		    const struct sch_alloc *a, int64_t at_usec)
{
	struct sch_end_storage *s = &cache->storage[a->node->rank];
	struct sch_line_end *e = &s->end[s->count], **link = &cache->first[a->node->rank];

	assert(s->count < a->node->hold_count);
	*e = (struct sch_line_end){
	    .at_usec = at_usec, .cached = true, .use = use_of(s, a), .job = j, .part = part};
	if (s->count && ends_before(e - 1, e))
		link = &e[-1].next;
	while (*link && ends_before(*link, e))
		link = &(*link)->next;
	e->next = *link;
	*link = e;
	s->count++;
}

static bool is_completing(const struct sch_job *j, const struct sch_alloc *a)
{
	const struct sch_node *n = a->node;

	for (uint32_t i = 0; n->row->flags & NODE_FLAG_COMPLETING && i < n->hold_count; i++)
		if (n->hold[i].job == j && n->hold[i].attempt == a->attempt)
			return j->state == JOB_COMPLETING || n->hold[i].leaving;
	return false;
}

/* Adds J to all its stale nodes at once: a search for each node's allocation would be quadratic for a wide job. */
static void add_job(const struct sch_state *st, struct sch_timeline_cache *cache, const struct sch_job *j)
{
	const struct sch_part *part = sch__part(st, sch__text(j->partition));
	uint32_t current = j->run->alloc_count;
	uint64_t size = 0;

	for (uint32_t i = 0; i < current; i++)
		if (j->run->alloc[i].node)
			size += sch__alloc_size(&j->run->alloc[i]);
	for (uint32_t i = 0; i < current + j->run->left_count; i++) {
		const struct sch_alloc *a = i < current ? &j->run->alloc[i] : &j->run->left[i - current];

		if (!a->node || a->lost || !mu_bits_test(&cache->stale, a->node->rank))
			continue;
		if (i < current && j->state == JOB_RUNNING) {
			add_end(cache, j, part, a, sch__line_end_usec(j));
			sch__occupants_add(st, cache, j, a, size);
		} else if (is_completing(j, a)) {
			add_end(cache, j, part, a, 0);
		}
	}
}

static void find_gpu_times(struct sch_timeline_cache *cache, const struct sch_node *n)
{
	const struct sch_line_end *e = cache->first[n->rank];
	uint64_t free = n->sharing || n->has_overlaps ? n->gpus : cache->gpus[n->rank].whole;
	int64_t at_usec = 0;

	for (uint32_t i = 0; i < SCH_GPU_CLASSES; i++) {
		for (; e && free <= i; e = e->next) {
			for (uint64_t entries = e->use.gres ? n->gpu_entries : 0; entries;
			     entries &= entries - 1)
				free += e->use.gres[__builtin_ctzll(entries)];
			at_usec = e->at_usec;
		}
		cache->gpus_usec[i][n->rank] = free > i ? at_usec : INT64_MAX;
	}
}

static void rebuild_stale(const struct sch_state *st, struct sch_timeline_cache *cache)
{
	const struct mu_bits *stale = &cache->stale;
	struct mu_map added = {0};

	if (stale->words)
		cache->updates++;
	for (uint32_t r = mu_bits_next(stale, 0); r != UINT32_MAX; r = mu_bits_next(stale, r + 1))
		reset_node(st, cache, st->by_rank[r]);
	for (uint32_t r = mu_bits_next(stale, 0); r != UINT32_MAX; r = mu_bits_next(stale, r + 1))
		for (uint32_t i = 0; i < st->by_rank[r]->hold_count; i++) {
			struct sch_job *j = st->by_rank[r]->hold[i].job;

			if (j->run->alloc_count + j->run->left_count == 1 ||
			    !mu_map_put_u64(&added, j->id, j))
				add_job(st, cache, j);
		}
	for (uint32_t r = mu_bits_next(stale, 0); r != UINT32_MAX; r = mu_bits_next(stale, r + 1))
		find_gpu_times(cache, st->by_rank[r]);
	mu_map_clear(&added);
	mu_bits_free(&cache->stale);
}

static struct sch_timeline_cache *open_cache(const struct sch_state *st)
{
	struct sch_timeline_cache *cache = st->scratch->timeline;

	if (cache && cache->node_count == st->node_count)
		return cache;
	sch__timeline_cache_drop(st);
	cache = st->scratch->timeline = zeroed(1, sizeof(*cache));
	cache->node_count = st->node_count;
	cache->first = zeroed(st->node_count + 1, sizeof(cache->first[0]));
	cache->gpus = zeroed(st->node_count + 1, sizeof(cache->gpus[0]));
	cache->gpus_usec[0] = zeroed(st->node_count + 1, SCH_GPU_CLASSES * sizeof(int64_t));
	for (int i = 1; i < SCH_GPU_CLASSES; i++)
		cache->gpus_usec[i] = cache->gpus_usec[i - 1] + st->node_count;
	cache->updated_by = zeroed(st->node_count + 1, sizeof(cache->updated_by[0]));
	cache->occupants = zeroed(st->node_count + 1, sizeof(cache->occupants[0]));
	cache->storage = zeroed(st->node_count + 1, sizeof(cache->storage[0]));
	return cache;
}

const struct sch_timeline_cache *sch__timeline_update(const struct sch_state *st)
{
	if (st->scratch->timeline && st->scratch->timeline->deferred)
		for (size_t i = 0; i < st->touched_count; i++)
			sch__timeline_cache_mark(st, st->touched[i]);
	struct sch_timeline_cache *cache = open_cache(st);
	for (uint32_t r = 0; r < st->node_count; r++)
		if (cache->storage[r].node != st->by_rank[r])
			mu_bits_set(&cache->stale, r);
	cache->deferred = false;
	rebuild_stale(st, cache);
	return cache;
}
