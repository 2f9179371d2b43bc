/* sched/backfill/lower_jobs.c: see lower_jobs.h. */
#include "sched/backfill/lower_jobs.h"

#include "sched/backfill/memo.h"
#include "sched/backfill/victim_nodes.h"
#include "sched/policy/homes.h"

/* An upper bound of the safe runs of one leaf that a job may end. */
struct own_lower_jobs {
	bool is_known, has_any;
	int64_t amount[SCH_TRES_MAX];
};

static const struct own_lower_jobs *own_lower_jobs(struct sch_cycle *c, const struct sch_job *job,
						   const struct sch_part *part)
{
	const struct sch_holder_homes *homes = &c->ledger->homes->of[sch__ledger_leaf(c->ledger, job)->index];
	struct own_lower_jobs *lower =
	    SCH_MEMO(c, struct own_lower_jobs, SCH_ASK_LOWER_LOADS, (uintptr_t)homes, homes->version,
		     (uintptr_t)job->qos, (uintptr_t)part);

	for (const struct sch_safe_runs *runs = homes->by_class; runs && !lower->is_known;
	     runs = runs->next) {
		if (!runs->count)
			continue;
		enum sch_preempt_how how = sch__class_terms(c->st, runs->qos, runs->partition, job, part).how;

		if (how == SCH_PREEMPT_OFF || how == SCH_PREEMPT_SUSPEND)
			continue;
		lower->has_any = true;
		for (uint32_t t = 0; t < c->ledger->tree->tres_count; t++)
			lower->amount[t] += runs->amount[t];
	}
	lower->is_known = true;
	return lower;
}

bool sch__has_lower_jobs(struct sch_cycle *c, const struct sch_job *job, const struct sch_part *part)
{
	if (!sch__may_have_lower_jobs(c->st, job, part) || !sch__ledger_leaf(c->ledger, job)->guarantees)
		return false;
	return own_lower_jobs(c, job, part)->has_any || sch__lower_jobs(c, job, part)->has_unreclaimable;
}

bool sch__fits_in_place_of_lower(struct sch_cycle *c, const struct sch_job *job, const struct sch_part *part,
				 const struct sch_quota_option *option)
{
	if (!sch__has_lower_jobs(c, job, part) || option->load.leaf != sch__ledger_leaf(c->ledger, job))
		return false;
	const struct own_lower_jobs *lower = own_lower_jobs(c, job, part);
	struct sch_quota_load more = option->load;

	for (uint32_t t = 0; t < c->ledger->tree->tres_count; t++)
		more.amount[t] -= lower->amount[t];
	return sch__ledger_has_room(c->ledger, more.leaf, &more);
}
