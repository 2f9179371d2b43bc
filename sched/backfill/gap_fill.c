/* sched/backfill/gap_fill.c: see gap_fill.h. */
#include "sched/backfill/gap_fill.h"

#include "sched/backfill/rights.h"
#include "sched/job/preempt.h"
#include "sched/state/account.h"
#include "sched/state/precedence.h"

enum { SPANS_PER_STEP = 4 };

/* A job that may be preempted. */
struct filler {
	struct sch_line *line;
	const struct sch_job *job;
	const struct sch_part *part;
	struct sch_view view;
	int64_t yield_usec; /* only plans that begin later yield */
};

/* What the plans leave of one node. */
struct gap {
	int64_t end_usec;   /* when the first plan begins that does not yield */
	int64_t yield_usec; /* the same for those that do */
};

/* A job under a quota can cease to borrow, and is then safe from other accounts. */
static bool is_under_quota(const struct sch_state *st, const struct sch_job *job)
{
	return st->accounts.quotas &&
	       sch__account_leaf(st->accounts.quotas, sch__assoc(st, job->assoc))->guarantees;
}

bool sch__is_gap_filler(const struct sch_state *st, const struct sch_job *job, const struct sch_part *part)
{
	/* The gaps do not show reserved cores. */
	return st->config.preempt_by != SCH_BY_NOTHING && st->config.backfill && !job->het_count &&
	       !sch__rare(job)->resv_want && !sch__resv_parts(st) && !is_under_quota(st, job) &&
	       sch__gives_way_at_once(st, job, part);
}

static bool yields(const struct filler *f, const struct sch_plan *plan)
{
	const struct sch_state *st = f->line->st;
	const struct sch_job *planned = plan->job;

	if (plan->claim || plan->from_usec <= f->yield_usec || planned->het_count ||
	    sch__rare(planned)->resv_want || !sch__preempts_in(st, planned, plan->part))
		return false;
	bool is_always_ahead = plan->rank.tier > f->view.rank.tier ||
			       sch__preempt_rank(st, planned) > sch__preempt_rank(st, f->job);

	return is_always_ahead && sch__always_preempts(st, planned, plan->part, f->job, f->part);
}

static struct gap gap_on(const struct filler *f, uint32_t rank)
{
	struct gap gap = {INT64_MAX, INT64_MAX};
	uint32_t spans = 0;

	for (const struct sch_line_span *s = f->line->spans[rank]; s; s = s->next, spans++) {
		if (!s->plan || s->from_usec >= gap.end_usec || !sch__respects(&f->view, s->plan))
			continue;
		if (!yields(f, s->plan))
			gap.end_usec = s->from_usec;
		else if (s->from_usec < gap.yield_usec)
			gap.yield_usec = s->from_usec;
	}
	*f->line->steps += 1 + spans / SPANS_PER_STEP;
	return gap;
}

bool sch__gap_nodes(struct sch_line *line, const struct sch_job *job, const struct sch_part *part,
		    int64_t length_usec, enum sch_plans_seen plans, struct mu_bits *nodes)
{
	const struct sch_state *st = line->st;
	int64_t exempt = sch__preempt_exempt_sec(st, job) * SCH_USEC;
	int64_t shortest =
	    st->config.bf_resolution_usec > SCH_USEC ? st->config.bf_resolution_usec : SCH_USEC;
	struct filler f = {line, job, part, sch__view(st, job, part, NULL),
			   line->now_usec + (exempt > shortest ? exempt : shortest)};
	int64_t until = line->now_usec + length_usec;
	bool any_yields = false;

	if (!sch__is_gap_filler(line->st, job, part))
		return false;
	f.view.plans = plans;
	for (uint32_t r = mu_bits_next(nodes, 0); r != UINT32_MAX; r = mu_bits_next(nodes, r + 1)) {
		struct gap gap = gap_on(&f, r);

		if (gap.end_usec < until)
			mu_bits_clear(nodes, r);
		else if (gap.yield_usec < until)
			any_yields = true;
	}
	return any_yields;
}
