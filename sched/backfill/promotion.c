/* sched/backfill/promotion.c: see promotion.h. */
#include "sched/backfill/promotion.h"

#include "proto/base/min_max.h"
#include "sched/backfill/charges.h"
#include "sched/backfill/home_search.h"
#include "sched/backfill/planning.h"
#include "sched/policy/released_homes.h"
#include "sched/state/het_lookup.h"

/* Whether a claim of JOB, or of one of its components, is safe. */
static bool has_claim_on_homes(const struct sch_cycle *c, const struct sch_job *job)
{
	for (uint32_t k = 0; k < sch__het_size(job); k++)
		if (sch__claimed_level(c, sch__het_part(c->st, job, k)) != UINT32_MAX)
			return true;
	return false;
}

void sch__drop_claims_without_homes(struct sch_cycle *c)
{
	struct mu_map_walk walk;
	uint64_t key = 0;

	mu_map_walk_from_u64(&walk, &c->st->exempts, 0);
	for (const struct sch_job *victim;
	     c->ledger && c->has_claims && (victim = mu_map_walk_next_u64(&walk, &key));) {
		const struct sch_reclaim *reclaim = &victim->run->reclaim;
		const struct sch_job *by = reclaim->due_usec ? sch__job(c->st, reclaim->by) : NULL;

		if (!by || !by->queued || reclaim->beyond_borrowed)
			continue;
		struct sch_plan_summary plans = sch__cycle_plans(c, by);

		if (plans.claims && !has_claim_on_homes(c, by))
			sch__drop_plans(c, sch__queue_of(c, plans.part), by);
	}
}

static bool may_be_promoted(void *arg, struct sch_tenant *tenant, const struct sch_quota_holder *holder)
{
	struct sch_cycle *c = arg;
	const struct sch_part *part = sch__part(c->st, sch__text(tenant->job->partition));

	return part &&
	       sch__ask_for_homes(c, &(struct sch_home_request){part, .nodes = &part->nodes}, tenant, holder);
}

/* Stores the nodes on which LEAF has borrowers that HOLDER might take in. */
static void find_nodes_to_bind(const struct sch_cycle *c, const struct sch_quota_holder *leaf,
			       const struct sch_quota_holder *holder, struct mu_bits *ret)
{
	MU_CLEANUP(mu_bits_free) struct mu_bits closed = {0};
	const struct sch_homes *homes = c->ledger->homes;
	struct sch_home_budget budget = sch__home_budget(homes, holder);
	bool has_budget = false;

	for (uint32_t t = 0; t < homes->tree->tres_count; t++)
		if (sch__has_tres(holder->names, t) && budget.left[t] > 0)
			has_budget = true;
	mu_bits_copy(&closed, has_budget ? &homes->of[0].nodes : &homes->with_quota);
	if (has_budget)
		mu_bits_andnot(&closed, &homes->divided);
	mu_bits_andnot(&closed, &homes->of[holder->index].nodes);
	mu_bits_copy(ret, &homes->of[leaf->index].borrowed);
	mu_bits_andnot(ret, &closed);
}

static void add_if_above(struct sch_cycle *c, struct sch_tenant *tenant, uint32_t level, struct sch_list *ret)
{
	if (tenant && tenant->is_run && !tenant->is_leaving && sch__level_of(tenant) > level)
		sch__list_add(c, ret, tenant);
}

static void add_borrowers_of(struct sch_cycle *c, const struct sch_quota_holder *leaf, uint32_t level,
			     struct sch_list *ret)
{
	MU_CLEANUP(mu_bits_free) struct mu_bits nodes = {0};
	const struct sch_quota_holder *holder = sch__holder_at(&(struct sch_tenant){.leaf = leaf}, level);

	if (!holder)
		return;
	find_nodes_to_bind(c, leaf, holder, &nodes);
	for (uint32_t r = 0; (r = mu_bits_next(&nodes, r)) != UINT32_MAX; r++)
		for (uint32_t i = 0; i < c->st->by_rank[r]->hold_count; i++) {
			struct sch_tenant *tenant =
			    sch__tenant_of(c->ledger->homes, c->st->by_rank[r]->hold[i].job);

			if (tenant && tenant->leaf == leaf)
				add_if_above(c, tenant, level, ret);
		}
}

/* The runs that might reach LEVEL, the oldest first. Some are there several times. */
static struct sch_list list_candidates(struct sch_cycle *c, uint32_t level)
{
	struct sch_homes *homes = c->ledger->homes;
	struct sch_list list = {0};
	struct mu_map_walk walk;
	uint64_t id = 0;

	for (uint32_t i = 0; i < homes->tree->holder_count; i++)
		if (!homes->tree->holder[i]->rest)
			add_borrowers_of(c, homes->tree->holder[i], level, &list);
	mu_map_walk_from_u64(&walk, &homes->cache->unplaced, 0);
	for (struct sch_tenant *tenant; (tenant = mu_map_walk_next_u64(&walk, &id));)
		add_if_above(c, tenant, level, &list);
	for (struct sch_tenant *tenant = homes->changed; tenant; tenant = tenant->next)
		add_if_above(c, tenant, level, &list);
	sch__sort_by_age((struct sch_tenant **)list.v, list.count);
	c->steps += list.count;
	return list;
}

static void promote_to(struct sch_cycle *c, uint32_t level, bool only_replicas)
{
	struct sch_list candidates = list_candidates(c, level);

	for (size_t i = 0; i < candidates.count; i++) {
		const struct sch_tenant *tenant = candidates.v[i];

		if ((i && candidates.v[i - 1] == tenant) || sch__level_of(tenant) <= level)
			continue;
		if (only_replicas && !sch__rare(tenant->job)->replica)
			continue;
		const struct sch_quota_holder *holder = sch__holder_at(tenant, level);

		if (holder && (!tenant->load || sch__ledger_has_room(c->ledger, holder, tenant->load)))
			sch__move_run(c->ledger->homes, tenant->job, level, may_be_promoted, c);
	}
}

void sch__promote_borrowers(struct sch_cycle *c)
{
	uint64_t budgeted = c->steps - c->setup;
	uint32_t depth = 0;

	if (!c->ledger)
		return;
	for (uint32_t i = 0; i < c->ledger->tree->holder_count; i++)
		depth = MU_MAX(depth, c->ledger->tree->holder[i]->depth);
	sch__trim_departments(c->ledger->homes);
	for (uint32_t level = 1; level <= depth; level++) {
		if (c->st->services.count) /* A successor is young, and would lose its predecessor's home. */
			promote_to(c, level, true);
		promote_to(c, level, false);
		sch__trim_departments(c->ledger->homes);
	}
	c->has_promoted = true;
	c->promoted_version = c->charge_version;
	c->setup = c->steps - budgeted; /* The next slice does that again. */
}

void sch__decide_homes(struct sch_cycle *c)
{
	if (!c->has_promoted || !sch__rows_have_homes(c->st))
		return;
	const struct sch_homes *homes = c->ledger->homes;
	struct sch_list changed = {0};

	if (c->promoted_version != c->charge_version || c->has_awaited_homes)
		sch__promote_borrowers(c);
	for (struct sch_tenant *tenant = homes->changed; tenant; tenant = tenant->next)
		if (tenant->is_run && !tenant->is_leaving && !sch__homes_are_stored(tenant))
			sch__list_add(c, &changed, tenant);
	sch__sort_by_age((struct sch_tenant **)changed.v, changed.count);
	for (size_t i = 0; i < changed.count && !sch__cycle_is_full(c); i++) {
		const struct sch_tenant *tenant = changed.v[i];
		Mu__HomesSet *set = mu_arena_reserve(c->arena, sizeof(*set));

		mu__homes_set__init(set);
		SCH_SET(set, job, tenant->job->id);
		SCH_SET(set, attempt, tenant->job->attempt);
		set->homes = sch__homes_row(homes, tenant);
		sch__decision_add(c, &c->decision.homes, set, mu__homes_set__get_packed_size(set) + 4, 1);
	}
}
