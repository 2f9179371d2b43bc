/* sched/trace/gpus.c: see gpus.h. */
#include "sched/trace/gpus.h"

#include "sched/gres/gpu_index.h"
#include "sched/needs/gpus.h"
#include "sched/select/company.h"
#include "sched/select/gpu_select.h"

/* "gpu:a100 0-1", or "shard on GPU 2" */
static const char *name_of(const Mu__GresGot *got, struct mu_arena *arena)
{
	MU_CLEANUP(mu_bits_free) struct mu_bits gpus = {0};

	for (size_t i = 0; i < got->n_share; i++)
		mu_bits_set(&gpus, got->share[i]->gpu);
	if (got->n_share)
		return mu_arena_printf(arena, "%s on GPU %s", got->name, sch__index_list(&gpus, arena));
	for (size_t i = 0; i < got->n_index; i++)
		mu_bits_set(&gpus, got->index[i]);
	if (got->type && *got->type)
		return mu_arena_printf(arena, "GPU %s (%s)", sch__index_list(&gpus, arena), got->type);
	return mu_arena_printf(arena, "GPU %s", sch__index_list(&gpus, arena));
}

static enum mu_trace_cause rule_for_shares(const struct sch_need *need)
{
	if (need->near)
		return TRACE_GPUS_NEAR_CPUS;
	if (need->gpu_shares.fullest)
		return TRACE_GPUS_FULLEST;
	return need->gpu_shares.least_loaded ? TRACE_GPUS_LEAST_LOADED : TRACE_GPUS_FIRST;
}

static struct sch_fact explain_whole_gpus(struct sch_cycle *c, const struct sch_need *need,
					  const struct sch_pick *pick, const Mu__GresGot *got)
{
	MU_CLEANUP(mu_bits_free) struct mu_bits unused = {0};
	const struct sch_node *n = pick->node;
	struct sch_gpu_view view;
	const struct sch_room *room = sch__gpu_view(need, n, sch__overlay_see(&c->overlay, n), &view);
	struct sch_fact fact = {TRACE_GPUS_LOWEST, .name = name_of(got, c->arena)};

	for (uint32_t entry = 0; entry < n->row->n_gres; entry++) {
		const Mu__GresHave *have = n->row->gres[entry];

		if (!sch__same(have->name, got->name) || !sch__same(have->type, got->type))
			continue;
		for (uint32_t unit = 0; unit < have->count && unit < SCH_CPUS_PER_NODE; unit++)
			if (!mu_bits_test(&room->gres[entry].used, unit))
				mu_bits_set(&unused, have->first_index + unit);
		if (got->index[0] >= have->first_index && got->index[0] < have->first_index + have->count)
			fact.cause =
			    sch__units_advantage(n, room, entry, got->n_index, sch__use_cpus(need, pick));
	}
	if (mu_bits_count(&unused) == got->n_index || need->takes_all)
		fact.cause = TRACE_GPUS_ALL_FREE;
	else if (need->socket_gpus)
		fact.cause = TRACE_GPUS_PER_SOCKET;
	else if (need->near && fact.cause == TRACE_GPUS_LOWEST && got->index[0] != mu_bits_next(&unused, 0))
		fact.cause = TRACE_GPUS_NEAR_CPUS;
	fact.detail = sch__index_list(&unused, c->arena);
	return fact;
}

static void explain_node(struct sch_cycle *c, const struct sch_need *need, const struct sch_pick *pick,
			 const Mu__AllocNode *alloc, struct sch_facts *facts)
{
	const Mu__AllocNode *without_plans = sch__cut_in(need, &c->overlay, pick, c->arena);

	for (size_t i = 0; i < alloc->n_gres; i++) {
		const Mu__GresGot *got = alloc->gres[i];

		if (!got->n_share && !(got->n_index && sch__same(got->name, "gpu")))
			continue;
		struct sch_fact fact = {rule_for_shares(need), .name = name_of(got, c->arena)};

		if (i >= without_plans->n_gres ||
		    !sch__same(fact.name, name_of(without_plans->gres[i], c->arena)))
			fact.cause = TRACE_GPUS_UNPLANNED;
		else if (!got->n_share)
			fact = explain_whole_gpus(c, need, pick, got);
		sch__node_fact(facts, pick->node, fact);
	}
}

void sch__trace_gpus(struct sch_cycle *c, const struct sch_placement *p, struct sch_facts *facts)
{
	for (uint32_t i = 0; i < p->count; i++)
		explain_node(c, &p->request->need, &p->pick[i], p->start->alloc[i], facts);
}
