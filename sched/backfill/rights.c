/* sched/backfill/rights.c: see rights.h. */
#include "sched/backfill/rights.h"

#include "sched/state/queue.h"

bool sch__preempts_in(const struct sch_state *st, const struct sch_job *job, const struct sch_part *part)
{
	if (st->config.preempt_by == SCH_BY_NOTHING)
		return false;
	return sch__first_part(st, job) == part || !job->het_count;
}

struct sch_rights sch__job_rights(const struct sch_state *st, struct sch_ledger *ledger,
				  const struct sch_job *job, const struct sch_part *part,
				  const struct sch_quota_option *option)
{
	struct sch_rights rights = {.plans = SCH_SEE_UNLESS_OUTRANKED, .standing.kind = SCH_BEYOND_QUOTA};

	if (option)
		rights.standing = sch__ledger_standing(ledger, &option->load);
	else if (ledger && st->config.preempt_by != SCH_BY_NOTHING)
		rights.standing.holder = sch__ledger_home(ledger, job);
	if (option && rights.standing.kind != SCH_BEYOND_QUOTA) {
		rights.goes_first = true;
		rights.plans = SCH_SEE_CLAIMS;
		rights.victims = SCH_BORROWING_JOBS;
		rights.nodes = option->nodes;
		return rights;
	}
	/* A job that no cycle has seen takes its place in the queue, also before jobs of equal priority. */
	if (job->reason == REASON_None && !job->plan_start_usec)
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
	return view;
}
