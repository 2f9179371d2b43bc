/* sched/backfill/held_limits.c: see held_limits.h. */
#include "sched/backfill/held_limits.h"

#include "sched/backfill/charges.h"
#include "sched/backfill/leaving.h"
#include "sched/backfill/limit_line.h"
#include "sched/backfill/memo.h"
#include "sched/backfill/victim_list.h"
#include "sched/policy/limit.h"
#include "sched/state/demand.h"
#include "sched/state/het_lookup.h"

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
	const struct sch_victim_list *list = sch__victim_list(c, job, part, SCH_BORROWING_JOBS);
	struct sch_extra *extra = SCH_MEMO(c, struct sch_extra, SCH_ASK_CREDITS, (uintptr_t)list);
	struct mu_map_walk walk;
	uint64_t id = 0;

	if (extra->arena)
		return extra;
	credit_candidates(c, list, extra);
	mu_map_walk_from_u64(&walk, &c->ledger->tree->leaving, 0);
	for (const struct sch_holding *holding; (holding = mu_map_walk_next_u64(&walk, &id));)
		if (holding->job->run->reclaim.account)
			sch__credit_limits(c, holding->job, 1, extra);
	return extra;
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
	return sch__limit_start(c->st, job, part, &demand, job->time_limit_sec, &c->extra) == obstacle &&
	       !sch__limit_start(c->st, job, part, &demand, job->time_limit_sec,
				 without_borrowers(c, job, part));
}

bool sch__idle_jobs_may_hold(struct sch_cycle *c, const struct sch_job *job, const struct sch_part *part,
			     uint32_t obstacle)
{
	const struct sch_victim_list *list = sch__victim_list(c, job, part, SCH_IDLE_JOBS);
	struct sch_extra *extra = SCH_MEMO(c, struct sch_extra, SCH_ASK_CREDITS, (uintptr_t)list);
	struct sch_demand demand;

	if (!list || obstacle == REASON_Cleaning || obstacle == REASON_JobArrayTaskLimit)
		return false;
	if (!extra->arena)
		credit_candidates(c, list, extra);
	sch__demand_waiting(c->st, job, part, &demand);
	return !sch__limit_start(c->st, job, part, &demand, job->time_limit_sec, extra);
}

bool sch__needs_more_than_nodes(const struct sch_rights *rights, const struct sch_job *job)
{
	return sch__rare(job)->licenses || rights->victims == SCH_BORROWING_AND_LOWER_JOBS;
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
