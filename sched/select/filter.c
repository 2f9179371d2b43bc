/* sched/select/filter.c: which nodes a job may use at all: partition, features, node lists, and what an empty node
 * must have. Nodes are judged by class, so the cost follows the number of kinds of nodes, not the number of
 * nodes. */
#include "sched/record/state.h"

#include <assert.h>
#include <stdlib.h>

#include "proto/base/map_walk.h"
#include "proto/value/hostlist.h"
#include "sched/select/choose.h"
#include "sched/select/filter.h"
#include "sched/select/place.h"
#include "sched/needs/features.h"
#include "sched/state/resv_index.h"

/* ---- node lists ---- */

int sch__name_bits(const struct sch_state *st, const char *list, struct mu_arena *arena, struct mu_bits *ret,
		   struct mu_err *err)
{
	char **names;
	size_t count;
	int rc = mu_hostlist_expand(list, SCH_NODES_MAX, arena, &names, &count, err);
	if (rc)
		return sch__refuse(err, MU_ENODENAME);
	for (size_t i = 0; i < count; i++) {
		const struct sch_node *n = sch__node(st, names[i]);
		if (!n)
			return sch__refuse(err, MU_ENODENAME);
		mu_bits_set(ret, n->rank);
	}
	return 0;
}

/* A node that has left the cluster since the job was submitted is excluded well enough. */
static int exclude(const struct sch_state *st, const char *list, struct mu_arena *arena,
		   struct mu_bits *nodes, struct mu_err *err)
{
	char **names;
	size_t count;
	if (mu_hostlist_expand(list, SCH_NODES_MAX, arena, &names, &count, err))
		return sch__refuse(err, MU_ENODENAME);
	for (size_t i = 0; i < count; i++) {
		const struct sch_node *n = sch__node(st, names[i]);
		if (n)
			mu_bits_clear(nodes, n->rank);
	}
	return 0;
}

/* A member that stands for class C. A FUTURE node serves no job, which says nothing about the others. */
static struct sch_node *present_member(const struct sch_state *st, const struct sch_need *need,
				       const struct sch_class *c)
{
	if (c->sample->row->base_state != NODE_FUTURE || !sch__need_since(need, SCH_LEVEL_FUTURE_ALIKE))
		return c->sample;
	for (uint32_t r = mu_bits_next(&c->nodes, 0); r != UINT32_MAX; r = mu_bits_next(&c->nodes, r + 1))
		if (st->by_rank[r]->row->base_state != NODE_FUTURE)
			return st->by_rank[r];
	return c->sample;
}

int sch__filter(const struct sch_state *st, const struct sch_need *need, const struct sch_part *p,
		struct mu_arena *arena, struct mu_bits *ret_nodes, struct mu_bits *ret_required,
		struct mu_err *err)
{
	struct mu_map_walk walk;
	uint64_t key = 0;
	int rc = 0;
	mu_map_walk_from_u64(&walk, &st->classes, 0);
	for (const struct sch_class *c; (c = mu_map_walk_next_u64(&walk, &key));)
		if (sch__node_serves(need, present_member(st, need, c)))
			mu_bits_or(ret_nodes, &c->nodes);
	mu_bits_and(ret_nodes, &p->nodes);
	if (need->shape->excluded)
		rc = exclude(st, need->shape->excluded->text, arena, ret_nodes, err);
	if (need->shape->required && !rc)
		rc = sch__name_bits(st, need->shape->required->text, arena, ret_required, err);
	if (sch__need_since(need, SCH_LEVEL_ALLOCATIONS) && need->shape->required && need->shape->nodes_max &&
	    mu_bits_count(ret_required) > need->shape->nodes_max) { /* A list to choose from. */
		mu_bits_and(ret_nodes, ret_required);
		mu_bits_free(ret_required);
	}
	return rc;
}

/* ---- would it ever fit ---- */

struct kind {
	uint32_t tasks, gpus, count;
};

static int more_tasks(const void *a, const void *b)
{
	const struct kind *x = a, *y = b;
	if (x->gpus != y->gpus)
		return x->gpus > y->gpus ? -1 : 1;
	return x->tasks > y->tasks ? -1 : x->tasks < y->tasks;
}

/* Without the library's table: the room calls as little as it can. */
static uint32_t ones(uint64_t w)
{
	w -= w >> 1 & UINT64_C(0x5555555555555555);
	w = (w & UINT64_C(0x3333333333333333)) + (w >> 2 & UINT64_C(0x3333333333333333));
	w = (w + (w >> 4)) & UINT64_C(0x0f0f0f0f0f0f0f0f);
	return (uint32_t)(w * UINT64_C(0x0101010101010101) >> 56);
}

/* Classes of NODES with what an empty node of each takes, most first. Returns how many. */
static size_t kinds(const struct sch_state *st, const struct sch_need *need, const struct mu_bits *nodes,
		    struct kind *ret)
{
	struct sch_gres_room none[SCH_GRES_PER_NODE] = {0};
	struct sch_room empty = {.gres = none};
	struct mu_map_walk walk;
	uint64_t key = 0;
	size_t n = 0;
	mu_map_walk_from_u64(&walk, &st->classes, 0);
	for (const struct sch_class *c; (c = mu_map_walk_next_u64(&walk, &key));) {
		uint32_t count = 0;
		for (uint32_t i = 0; i < nodes->words && i < c->nodes.words; i++)
			count += ones(nodes->word[i] & c->nodes.word[i]);
		struct sch_pick p = count ? sch__fit(need, c->sample, &empty) : (struct sch_pick){0};
		if (count)
			ret[n++] = (struct kind){.tasks = p.tasks, .gpus = p.gpus, .count = count};
	}
	if (n > 1)
		qsort(ret, n, sizeof(ret[0]), more_tasks);
	return n;
}

/* Why not even an empty cluster would do: the first demand without which it would. Nodes that would serve as
 * they are were excluded by name. */
static int blame(const struct sch_state *st, const struct sch_need *need, const struct sch_part *p)
{
	struct sch_need easy = *need;
	int rc = MU_ENODECONFIG;
	easy.mem_kind = SCH_MEM_NONE;
	for (uint32_t r = mu_bits_next(&p->nodes, 0); r != UINT32_MAX; r = mu_bits_next(&p->nodes, r + 1)) {
		if (sch__node_serves(need, st->by_rank[r]))
			return MU_ENODECONFIG;
		if (sch__node_serves(&easy, st->by_rank[r]))
			rc = MU_EMEMORY;
	}
	return rc;
}

/* Nodes of NODES with the CHOICE-th of the features of which all must have the same. */
static void of_choice(const struct sch_state *st, const struct sch_shape *s, uint32_t choice,
		      const struct mu_bits *nodes, struct mu_bits *ret)
{
	struct mu_map_walk walk;
	uint64_t key = 0;
	mu_map_walk_from_u64(&walk, &st->classes, 0);
	for (const struct sch_class *c; (c = mu_map_walk_next_u64(&walk, &key));)
		if (sch__features_match(s->features->text, c->sample, choice))
			mu_bits_or(ret, &c->nodes);
	mu_bits_and(ret, nodes);
}

static int room_for(const struct sch_state *st, const struct sch_need *need, const struct mu_bits *nodes)
{
	const struct sch_shape *s = need->shape;
	uint32_t want = s->ntasks > s->nodes_min ? s->ntasks : s->nodes_min;
	uint32_t max = s->nodes_max ? s->nodes_max : UINT32_MAX;
	uint32_t part = need->max_nodes > s->nodes_min ? need->max_nodes : s->nodes_min;
	struct kind *v = calloc(st->classes.count + 1, sizeof(*v));
	if (!v)
		abort();
	if (s->job_gpus && max > s->job_gpus)
		max = s->job_gpus;
	if (sch__need_since(need, SCH_LEVEL_ALLOCATIONS) && !s->grows &&
	    max > want) /* Each node has a task. */
		max = want;
	bool bound = need->max_nodes && max > part;
	uint64_t tasks = 0, count = 0, gpus = 0, within = 0;
	size_t n = kinds(st, need, nodes, v);
	bool fits_part = !bound;
	for (size_t i = 0; i < n && count < max; i++) {
		uint64_t take = v[i].count < max - count ? v[i].count : max - count;
		if (bound && count < part) {
			within = take < part - count ? take : part - count;
			fits_part =
			    tasks + within * v[i].tasks >= want && gpus + within * v[i].gpus >= s->job_gpus;
		}
		count += take;
		tasks += take * v[i].tasks;
		gpus += take * v[i].gpus;
	}
	free(v);
	if (count < s->nodes_min || tasks < want || gpus < s->job_gpus)
		return MU_ENODECONFIG;
	return fits_part ? 0 : MU_ENODECOUNT;
}

uint32_t sch__nodes_estimate(const struct sch_state *st, const struct sch_need *need,
			     const struct mu_bits *nodes)
{
	const struct sch_shape *s = need->shape;
	if (s->nodes_max == s->nodes_min || (s->ntasks <= s->nodes_min && s->job_gpus <= s->nodes_min))
		return 0;
	struct kind *v = calloc(st->classes.count + 1, sizeof(*v));
	if (!v)
		abort();
	uint64_t tasks = 0, gpus = 0;
	uint32_t count = 0;
	size_t n = kinds(st, need, nodes, v);
	for (size_t i = 0; i < n; i++)
		for (uint32_t k = 0; k < v[i].count && (tasks < s->ntasks || gpus < s->job_gpus); k++) {
			tasks += v[i].tasks;
			gpus += v[i].gpus;
			count++;
		}
	free(v);
	return count > s->nodes_min ? count : 0;
}

int sch__feasible(const struct sch_state *st, const struct sch_need *need, const struct sch_part *p,
		  const struct mu_bits *nodes, const struct mu_bits *required)
{
	const struct sch_shape *s = need->shape;
	for (uint32_t r = mu_bits_next(required, 0); r != UINT32_MAX; r = mu_bits_next(required, r + 1))
		if (!mu_bits_test(nodes, r))
			return MU_ENODECONFIG;
	if (s->nodes_min > mu_bits_count(&p->nodes))
		return MU_ENODECOUNT;
	if (mu_bits_next(nodes, 0) == UINT32_MAX)
		return blame(st, need, p);
	if (need->min_nodes > s->nodes_min &&
	    (need->min_nodes > mu_bits_count(nodes) || (s->job_gpus && need->min_nodes > s->job_gpus)))
		return MU_ENODECOUNT;
	uint32_t choices = s->features ? s->feature_kind.choices : 0;
	int rc = choices ? MU_ENODECONFIG : room_for(st, need, nodes);
	for (uint32_t i = 0; i < choices && rc; i++) {
		struct mu_bits some = {0};
		of_choice(st, s, i, nodes, &some);
		rc = room_for(st, need, &some);
		mu_bits_free(&some);
	}
	return rc ? rc : sch__possible(st, need, nodes, required);
}

/* The nodes that J could have are kept by reservations: how it is told; NULL: they are not. */
const char *sch__resv_kept(const struct sch_state *st, const struct sch_need *need,
			   const struct sch_part *part, const struct mu_bits *nodes,
			   const struct mu_bits *required, const struct sch_resv *in, int64_t length)
{
	int64_t now = st->cluster->now_usec, until = now + length;
	struct mu_bits left = {0};
	const char *text = "May be reserved for other job";
	mu_bits_copy(&left, nodes);
	for (uint32_t i = 0; i < left.words; i++)
		left.word[i] &= i < st->usable.words ? st->usable.word[i] : 0;
	bool kept =
	    sch__resv_mask(st, in, now, until, &left) && sch__feasible(st, need, part, &left, required) != 0;
	const struct sch_resv_entry *entry = sch__resv_index(st)->entry;
	for (uint32_t i = 0, count = kept ? sch__resvs_before(st, until) : 0; i < count; i++)
		if (sch__resv_flag(entry[i].resv, RESV_FLAG_MAINT) && mu_bits_intersects(nodes, &entry[i].resv->nodes) &&
		    sch__resv_bars(entry[i].resv, in, now, now, until))
			text = "Reserved for maintenance";
	mu_bits_free(&left);
	return kept ? text : NULL;
}
