/* sched/backfill/held_limits.c: see held_limits.h. */
#include "sched/backfill/held_limits.h"

#include "sched/backfill/charges.h"
#include "sched/backfill/idle_gpus.h"
#include "sched/backfill/leaving.h"
#include "sched/backfill/limit_line.h"
#include "sched/backfill/memo.h"
#include "sched/backfill/victim_list.h"
#include "sched/policy/limit.h"
#include "sched/state/demand.h"
#include "sched/state/het_lookup.h"
#include "sched/state/launch_retry.h"

static void credit_candidates(struct sch_cycle *c, const struct sch_victim_list *list,
			      struct sch_extra *extra)
{
	extra->arena = c->arena;
	sch__list_add(c, &c->memo->credits, extra);
	for (uint32_t i = 0; i < list->count; i++)
		for (uint32_t k = 0; k < sch__het_size(list->v[i].job); k++) {
			const struct sch_job *component = sch__het_part(c->st, list->v[i].job, k);

			if (component && component->state == JOB_RUNNING)
				sch__credit_limits(c, component, 1, extra);
		}
	c->steps += list->count;
	c->setup += list->count;
}

/* Takes the borrowing jobs out of the limits, and those that are being reclaimed. */
static const struct sch_extra *without_borrowers(struct sch_cycle *c, const struct sch_job *job,
						 const struct sch_part *part)
{
	struct sch_extra *extra = SCH_MEMO(c, struct sch_extra, SCH_ASK_CREDITS, SCH_BORROWING_JOBS,
					   sch__idle_victims_key(c, job), sch__awaits_launch_retry(job));
	struct mu_map_walk walk;
	uint64_t id = 0;

	if (extra->arena)
		return extra;
	credit_candidates(c, sch__victim_list(c, job, part, SCH_BORROWING_JOBS, NULL), extra);
	mu_map_walk_from_u64(&walk, &c->ledger->tree->leaving, 0);
	for (const struct sch_holding *holding; (holding = mu_map_walk_next_u64(&walk, &id));)
		if (holding->job->run->reclaim.account)
			sch__credit_limits(c, holding->job, 1, extra);
	return extra;
}

/* Whether JOB exceeds a limit under which only its own account's jobs count. It reclaims no limits from those. */
static bool exceeds_own_limit(const struct sch_cycle *c, const struct sch_job *job,
			      const struct sch_part *part, const struct sch_demand *demand)
{
	const struct sch_quota_holder *leaf = sch__ledger_leaf(c->ledger, job);
	struct sch_blame blame;

	if (c->has_idle_victims || !sch__limit_blame(c->st, job, part, demand, &blame, 1) ||
	    blame.kind != 'A')
		return false;
	bool is_whole_account = leaf->guarantees && leaf != leaf->parent->rest;

	return blame.id == job->assoc || (is_whole_account && blame.id == leaf->assoc->row->id);
}

bool sch__may_reclaim_obstacle(struct sch_cycle *c, const struct sch_rights *rights,
			       const struct sch_job *job, const struct sch_part *part, uint32_t obstacle)
{
	struct sch_demand demand;

	if (!sch__reclaims(rights->victims))
		return false;
	if (sch__is_quota_reason(obstacle))
		return rights->victims == SCH_BORROWING_AND_LOWER_JOBS;
	sch__demand_waiting(c->st, job, part, &demand);
	if (exceeds_own_limit(c, job, part, &demand))
		return false;
	return sch__limit_start(c->st, job, part, &demand, job->time_limit_sec, &c->extra) == obstacle &&
	       !sch__limit_start(c->st, job, part, &demand, job->time_limit_sec,
				 without_borrowers(c, job, part));
}

bool sch__idle_jobs_may_hold(struct sch_cycle *c, const struct sch_job *job, const struct sch_part *part,
			     uint32_t obstacle)
{
	struct sch_extra *extra =
	    SCH_MEMO(c, struct sch_extra, SCH_ASK_CREDITS, SCH_IDLE_JOBS, sch__idle_victims_key(c, job));
	struct sch_demand demand;

	if (sch__awaits_launch_retry(job) || obstacle == REASON_Cleaning ||
	    obstacle == REASON_JobArrayTaskLimit)
		return false;
	if (!extra->arena)
		credit_candidates(c, sch__victim_list(c, job, part, SCH_IDLE_JOBS, NULL), extra);
	sch__demand_waiting(c->st, job, part, &demand);
	return !sch__limit_start(c->st, job, part, &demand, job->time_limit_sec, extra);
}

bool sch__awaits_reclaimed_limit(struct sch_cycle *c, const struct sch_job *job)
{
	struct sch_plan_summary plans = sch__cycle_plans(c, job);

	if (!plans.claims)
		return false;
	/* A victim that reaches its time limit before the claim begins is left to finish, and so is not marked as leaving. */
	return plans.start_usec > sch__after_now(c, 0) || (c->ledger && c->ledger->tree->leaving.count) ||
	       sch__leaving(c)->count;
}
