/* sched/backfill/claims.c: see claims.h. */
#include "sched/backfill/claims.h"

#include "sched/backfill/planning.h"
#include "sched/backfill/quota_room.h"

enum { PLANS_PER_STEP = 16 };

struct sch_list sch__claimants(struct sch_cycle *c)
{
	struct sch_list jobs = {0};
	struct mu_map_walk walk;
	uint64_t id = 0;

	if (!c->claims)
		return jobs;
	mu_map_walk_from_u64(&walk, &c->st->plans, 0);
	for (struct sch_job *job; (job = mu_map_walk_next_u64(&walk, &id));)
		if (job->plan_claim)
			sch__list_add(c, &jobs, job);
	for (size_t i = 0; i < c->replanned.count; i++)
		if (!((const struct sch_job *)c->replanned.v[i])->plan_claim)
			sch__list_add(c, &jobs, c->replanned.v[i]);
	c->steps += (c->st->plans.count + c->replanned.count) / PLANS_PER_STEP;
	return jobs;
}

/* NULL if JOB has no claim that is not hidden. */
static struct sch_plan *last_claim(struct sch_cycle *c, const struct sch_job *job)
{
	struct sch_plan *last = NULL;

	for (struct sch_plan *plan = sch__line_plans(sch__cycle_line(c), job->id);
	     plan && plan->claim && !plan->dropped; plan = plan->next)
		last = plan;
	return last;
}

/* Whether a job within the quota of HOLDER could reclaim that of CLAIM, once all claims have started. With NULL, it is a
 * job of the claim's own leaf, which has the best right. */
static bool yields(struct sch_cycle *c, const struct sch_plan *claim, const struct sch_quota_holder *holder)
{
	struct sch_quota_load load;
	struct sch_quota_question question = {.job = claim->job, .load = &load};

	if (claim->job->het_count)
		return false;
	c->steps++;
	sch__ledger_estimate(c->ledger, claim->job, claim->part, &load);
	if (!load.leaf || load.pinned)
		return false;
	const struct sch_quota_holder *within = sch__ledger_entitlement(c->ledger, &question).holder;

	return !within || sch__holder_is_below((holder ? holder : load.leaf)->parent, within);
}

bool sch__claim_may_yield(struct sch_cycle *c, const struct sch_job *job)
{
	const struct sch_plan *claim = c->ledger ? last_claim(c, job) : NULL;

	return claim && yields(c, claim, NULL);
}

struct sch_list sch__hide_yielding_claims(struct sch_cycle *c, const struct sch_entitlement *right)
{
	struct sch_list jobs = sch__claimants(c), hidden = {0};

	/* Where several claims exceed a quota only together, the newest yield. */
	for (size_t i = jobs.count; !right->displaces && i-- > 0;)
		for (struct sch_plan *claim;
		     (claim = last_claim(c, jobs.v[i])) && yields(c, claim, right->holder);) {
			claim->dropped = true;
			sch__list_add(c, &hidden, claim);
			sch__charge_claims(c, claim->job);
		}
	if (hidden.count)
		sch__line_forget(c->line);
	return hidden;
}

void sch__restore_claims(struct sch_cycle *c, const struct sch_list *hidden, bool are_contested)
{
	for (size_t i = hidden->count; i-- > 0;) {
		struct sch_plan *claim = hidden->v[i];

		claim->dropped = false;
		if (are_contested && !sch__claim_stands(c, claim))
			sch__drop_claim(c, claim);
		else
			sch__charge_claims(c, claim->job);
	}
	if (hidden->count)
		sch__line_forget(c->line);
}
