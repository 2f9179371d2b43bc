/* sched/select/stored_plans.c: see stored_plans.h. */
#include "sched/select/stored_plans.h"

#include <stdlib.h>

#include "proto/base/map_walk.h"
#include "sched/select/place.h"
#include "sched/state/het_lookup.h"
#include "sched/state/plan.h"
#include "sched/state/queue.h"

static bool has_fixed_uses(const struct sch_need *need, const struct sch_pick *pick, uint32_t count)
{
	for (uint32_t i = 0; i < count; i++)
		if (pick[i].node->sharing || sch__has_choice_of_devices(need, pick[i].node))
			return false;
	return true;
}

/* One allocation has the plan, its picks, their uses, and the GRES counts of those. */
static struct sch_cached_plan *new_plan(const struct sch_need *need, const struct sch_pick *pick,
					uint32_t count, struct mu_arena *arena)
{
	static const struct sch_gres_room no_gres[SCH_GRES_PER_NODE];
	const struct sch_room empty = {.gres = (struct sch_gres_room *)no_gres};
	size_t bytes = sizeof(struct sch_cached_plan) + count * sizeof(*pick);
	bool has_uses = count && has_fixed_uses(need, pick, count);

	for (uint32_t i = 0; has_uses && i < count; i++)
		bytes += sizeof(struct sch_use) + pick[i].node->row->n_gres * sizeof(uint64_t);
	struct sch_cached_plan *plan = calloc(1, bytes);

	if (!plan)
		abort();
	plan->count = count;
	if (count)
		memcpy(plan->pick, pick, count * sizeof(*pick));
	if (!has_uses)
		return plan;
	plan->use = (struct sch_use *)(plan->pick + count);
	uint64_t *gres = (uint64_t *)(plan->use + count);

	for (uint32_t i = 0; i < count; gres += pick[i++].node->row->n_gres) {
		if (i && sch__uses_the_same(need, &pick[i - 1], &pick[i]))
			plan->use[i] = plan->use[i - 1];
		else
			sch__use(need, &pick[i], &empty, arena, &plan->use[i]);
		plan->use[i].gres =
		    memcpy(gres, plan->use[i].gres, pick[i].node->row->n_gres * sizeof(*gres));
	}
	return plan;
}

static bool is_current(const struct sch_state *st, const struct sch_job *j,
		       const struct sch_cached_plan *plan)
{
	return plan->answers_dropped == st->scratch->timeline->answers_dropped &&
	       plan->level == st->cluster->level &&
	       memcmp(&plan->shape_key, &j->shape->key, sizeof plan->shape_key) == 0;
}

static const struct sch_cached_plan *cached_plans_of(const struct sch_state *st, const struct sch_job *j,
						     const struct sch_part *part, struct mu_arena *arena)
{
	struct sch_timeline_cache *cache = st->scratch->timeline;
	struct sch_cached_plan *first = mu_map_get_u64(&cache->plans, j->id);
	struct sch_need need;

	if (first && is_current(st, j, first))
		return first;
	sch__timeline_cache_drop_plans(st, j);
	sch__need(st, j->shape, part, j->who->uid, &need);
	first = NULL;
	for (uint32_t i = sch__plan_count(j); i-- > 0;) {
		Mu__TaskPlan row = sch__task_plan(j, i);
		struct sch_pick *pick = NULL;
		uint32_t count = sch__task_plan_picks(st, &row, arena, &pick);
		struct sch_cached_plan *plan = new_plan(&need, pick, count, arena);

		plan->next = first;
		plan->start_usec = row.start_usec;
		plan->claim = row.claim;
		plan->shape_key = j->shape->key;
		plan->answers_dropped = cache->answers_dropped;
		plan->level = st->cluster->level;
		first = plan;
	}
	mu_map_put_u64(&cache->plans, j->id, first);
	return first;
}

/* NEED has the shape and partition of J. The rest is worked out only for a plan that has to choose its devices. */
static void load_plans_of(struct sch_line *line, const struct sch_job *j, struct sch_need *need)
{
	const struct sch_cached_plan *cached = cached_plans_of(line->st, j, need->part, line->arena);
	struct sch_plan_draft draft = {.job = j, .need = need};

	for (; cached; cached = cached->next) {
		if (!cached->use && !need->topology)
			sch__need(line->st, j->shape, need->part, j->who->uid, need);
		draft.length_usec = cached->claim ? sch__claim_length(line->st, j, need->part)
						  : sch__length(sch__job_limit_in(j, need->part));
		draft.use = cached->use;
		draft.start_usec = cached->start_usec;
		draft.claim = cached->claim;
		draft.pick = cached->pick;
		draft.count = cached->count;
		sch__line_plan(line, &draft)->is_new = false;
	}
}

/* In the order of the queue, in which the plans chose their devices. */
void sch__line_load_plans(struct sch_line *line)
{
	const struct sch_state *st = line->st;
	struct sch_ranked_job *v = mu_arena_reserve(line->arena, st->plans.count * sizeof(*v));
	struct sch_need need = {0};
	struct mu_map_walk walk;
	uint32_t count = 0;
	uint64_t id = 0;

	mu_map_walk_from_u64(&walk, &st->plans, 0);
	for (const struct sch_job *j; (j = mu_map_walk_next_u64(&walk, &id));) {
		const struct sch_part *part = sch__plan_part(st, j);

		if (part && sch__waits(st, j))
			v[count++] = (struct sch_ranked_job){sch__rank(st, j, part), j, part};
	}
	qsort(v, count, sizeof(*v), sch__by_queue_order);
	for (uint32_t i = 0; i < count; i++) {
		if (i == 0 || need.shape != v[i].job->shape || need.part != v[i].part)
			need = (struct sch_need){.shape = v[i].job->shape, .part = v[i].part};
		load_plans_of(line, v[i].job, &need);
	}
	mu_bits_andnot(&line->changed, &line->changed);
}
