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

static void promote_to(struct sch_cycle *c, uint32_t level)
{
	struct sch_homes *homes = c->ledger->homes;

	for (uint32_t i = 0; i < homes->run_count; i++) {
		const struct sch_tenant *tenant = &homes->run[i];

		if (tenant->is_leaving || sch__level_of(tenant) <= level)
			continue;
		const struct sch_quota_holder *holder = sch__holder_at(tenant, level);

		if (holder && (!tenant->load || sch__ledger_has_room(c->ledger, holder, tenant->load)))
			sch__move_run(homes, tenant->job, level, may_be_promoted, c);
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
		promote_to(c, level);
		sch__trim_departments(c->ledger->homes);
	}
	c->has_promoted = true;
	c->promoted_version = c->charge_version;
	c->steps += c->ledger->homes->run_count;
	c->setup = c->steps - budgeted; /* The next slice does that again. */
}

void sch__decide_homes(struct sch_cycle *c)
{
	if (!c->has_promoted || !sch__rows_have_homes(c->st))
		return;
	const struct sch_homes *homes = c->ledger->homes;

	if (c->promoted_version != c->charge_version || c->has_awaited_homes)
		sch__promote_borrowers(c);
	for (uint32_t i = 0; i < homes->run_count && !sch__cycle_is_full(c); i++) {
		const struct sch_tenant *tenant = &homes->run[i];

		if (tenant->is_leaving || sch__homes_are_stored(tenant))
			continue;
		Mu__HomesSet *set = mu_arena_reserve(c->arena, sizeof(*set));

		mu__homes_set__init(set);
		SCH_SET(set, job, tenant->job->id);
		SCH_SET(set, attempt, tenant->job->attempt);
		set->homes = sch__homes_row(homes, tenant);
		sch__decision_add(c, &c->decision.homes, set, mu__homes_set__get_packed_size(set) + 4, 1);
	}
}
