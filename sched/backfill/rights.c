/* sched/backfill/rights.c: see rights.h. */
#include "sched/backfill/rights.h"

#include "sched/state/queue.h"

bool sch__preempts_in(const struct sch_state *st, const struct sch_job *job, const struct sch_part *part)
{
	if (st->config.preempt_by == SCH_BY_NOTHING)
		return false;
	return sch__first_part(st, job) == part || !job->het_count;
}

struct sch_rights sch__quota_rights(struct sch_job_standing standing, const struct sch_quota_option *option)
{
	struct sch_rights rights = {.goes_first = true,
				    .plans = SCH_SEE_CLAIMS,
				    .victims = SCH_BORROWING_JOBS,
				    .standing = standing,
				    .nodes = option->nodes};

	if (standing.kind == SCH_IN_PLACE_OF_LOWER)
		rights.victims = SCH_BORROWING_AND_LOWER_JOBS;
	if (standing.kind != SCH_WITHIN_SHARE)
		rights.homes = standing.holder;
	return rights;
}

bool sch__is_new_in_queue(const struct sch_job *job)
{
	return job->reason == REASON_None || job->reason == REASON_PartitionDown ||
	       job->reason == REASON_PartitionInactive;
}

struct sch_rights sch__job_rights(const struct sch_state *st, struct sch_ledger *ledger,
				  const struct sch_job *job, const struct sch_part *part)
{
	struct sch_rights rights = {.plans = SCH_SEE_UNLESS_OUTRANKED, .standing.kind = SCH_BEYOND_QUOTA};

	if (ledger && st->config.preempt_by != SCH_BY_NOTHING)
		rights.standing.holder = sch__ledger_leaf(ledger, job);
	/* A new job takes its place in the queue, also before jobs of equal priority. */
	if (sch__is_new_in_queue(job) && !job->plan_start_usec)
		rights.plans = SCH_SEE_AHEAD;
	if (st->config.preempt_by != SCH_BY_NOTHING || st->idle_gpus.count)
		rights.victims = SCH_LOWER_JOBS;
	return rights;
}

struct sch_view sch__rights_view(const struct sch_state *st, const struct sch_rights *rights,
				 const struct sch_job *job, const struct sch_part *part,
				 const struct sch_resv *resv)
{
	struct sch_view view = sch__view(st, job, part, resv);

	view.plans = rights->plans;
	view.is_owner = sch__is_owner(rights);
	return view;
}
