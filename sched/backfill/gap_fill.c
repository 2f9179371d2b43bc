/* sched/backfill/gap_fill.c: see gap_fill.h. */
#include "sched/backfill/gap_fill.h"

#include <stdlib.h>

#include "sched/job/preempt.h"
#include "sched/policy/quota_ledger.h"
#include "sched/state/account.h"
#include "sched/state/precedence.h"
#include "sched/state/queue.h"
#include "sched/state/resv_index.h"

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

/* The gaps on the available nodes that have room for one size class, for the jobs of one QOS in a partition. The cycle
 * has passed all plans that yield to these jobs, so later the gaps can only become shorter. */
struct sch_gap_summary {
	struct sch_gap_summary *next;
	const struct sch_str *qos;
	uint32_t size_class, epoch;
	uint64_t load_version;
	int64_t *end_usec; /* the latest first */
	uint32_t count;
	int64_t first_yield_usec,
	    last_end_usec; /* among the nodes on which a plan yields before the gap ends */
};

/* A job under a quota can cease to borrow, and is then safe from other accounts. */
static bool is_under_quota(const struct sch_state *st, const struct sch_job *job)
{
	return st->accounts.quotas &&
	       sch__quota_home(st->accounts.quotas, sch__assoc(st, job->assoc))->guarantees;
}

static bool is_preemptible(const struct sch_state *st, const struct sch_job *job, const struct sch_part *part)
{
	if (!sch__since(st, SCH_LEVEL_LEAST_LOST_WORK))
		return false;
	/* Nobody preempts on nodes with reserved cores. */
	return st->config.preempt_by != SCH_BY_NOTHING && st->config.backfill && !job->het_count &&
	       !sch__rare(job)->resv_want && !sch__resv_parts(st) && !is_under_quota(st, job) &&
	       sch__gives_way_at_once(st, job, part);
}

static struct filler filler_of(struct sch_line *line, const struct sch_job *job, const struct sch_part *part)
{
	int64_t exempt = sch__preempt_exempt_sec(line->st, job) * SCH_USEC;
	int64_t shortest =
	    line->st->config.bf_resolution_usec > SCH_USEC ? line->st->config.bf_resolution_usec : SCH_USEC;
	struct filler f = {line, job, part, sch__view(line->st, job, part, NULL),
			   line->now_usec + (exempt > shortest ? exempt : shortest)};

	f.view.plans = SCH_SEE_AHEAD;
	return f;
}

static bool yields(const struct filler *f, const struct sch_plan *plan)
{
	const struct sch_state *st = f->line->st;
	const struct sch_job *planned = plan->job;

	if (plan->claim || plan->from_usec <= f->yield_usec || planned->het_count ||
	    sch__rare(planned)->resv_want || plan->part != sch__first_part(st, planned))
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
		    int64_t length_usec, struct mu_bits *nodes)
{
	int64_t until = line->now_usec + length_usec;
	bool any_yields = false;

	if (!is_preemptible(line->st, job, part))
		return false;
	struct filler f = filler_of(line, job, part);

	for (uint32_t r = mu_bits_next(nodes, 0); r != UINT32_MAX; r = mu_bits_next(nodes, r + 1)) {
		struct gap gap = gap_on(&f, r);

		if (gap.end_usec < until)
			mu_bits_clear(nodes, r);
		else if (gap.yield_usec < until)
			any_yields = true;
	}
	return any_yields;
}

/* ---- the quick test ---- */

static int latest_first(const void *a, const void *b)
{
	int64_t x = *(const int64_t *)a, y = *(const int64_t *)b;

	if (x == y)
		return 0;
	return x > y ? -1 : 1;
}

static void summarize(struct sch_cycle *c, const struct sch_queue *q, const struct sch_job *job,
		      struct sch_gap_summary *summary)
{
	MU_CLEANUP(mu_bits_free) struct mu_bits nodes = {0};
	struct sch_minimum least = sch__class_minimum(summary->size_class);
	struct filler f = filler_of(c->line, job, q->part);

	f.view.plans = SCH_SEE_ONLY_AHEAD;
	summary->count = 0;
	summary->epoch = c->line->epoch;
	summary->load_version = c->load_version;
	summary->first_yield_usec = INT64_MAX;
	summary->last_end_usec = 0;
	mu_bits_copy(&nodes, &q->part->nodes);
	mu_bits_and(&nodes, &c->available);
	for (uint32_t r = mu_bits_next(&nodes, 0); r != UINT32_MAX; r = mu_bits_next(&nodes, r + 1)) {
		const struct sch_node *n = c->st->by_rank[r];
		struct sch_amounts free;

		if (!sch__free_in_room(c->st, &least, n, sch__overlay_see(&c->overlay, n), &free))
			continue;
		struct gap gap = gap_on(&f, r);

		summary->end_usec[summary->count++] = gap.end_usec;
		if (gap.yield_usec >= gap.end_usec)
			continue;
		if (gap.yield_usec < summary->first_yield_usec)
			summary->first_yield_usec = gap.yield_usec;
		if (gap.end_usec > summary->last_end_usec)
			summary->last_end_usec = gap.end_usec;
	}
	qsort(summary->end_usec, summary->count, sizeof(summary->end_usec[0]), latest_first);
}

static bool has_gap(const struct sch_gap_summary *summary, uint32_t nodes, int64_t until_usec)
{
	return summary->first_yield_usec < until_usec && summary->last_end_usec >= until_usec &&
	       summary->count >= nodes && summary->end_usec[nodes - 1] >= until_usec;
}

bool sch__may_fill_gap(struct sch_cycle *c, struct sch_queue *q, const struct sch_job *job,
		       const struct sch_minimum *least, int64_t length_usec)
{
	struct sch_gap_summary *summary = q->gaps;
	uint32_t size_class = sch__size_class(least);
	int64_t until = c->now_usec + length_usec;

	if (c->st->config.preempt_by == SCH_BY_NOTHING || !q->pool->plans_ahead)
		return false;
	if (c->ledger && sch__ledger_home(c->ledger, job)->guarantees)
		return false;
	while (summary && (summary->qos != job->qos || summary->size_class != size_class))
		summary = summary->next;
	bool is_known = summary && summary->epoch == c->line->epoch;

	/* The summary would count the job's own plan in another partition against it. */
	if (!sch__takes_shortcuts(c->st) || (job->shape->part_count > 1 && sch__cycle_plans(c, job).count))
		return is_preemptible(c->st, job, q->part);
	if ((is_known && !has_gap(summary, least->nodes, until)) || !is_preemptible(c->st, job, q->part))
		return false;
	if (is_known && summary->load_version == c->load_version)
		return true;
	if (!summary) {
		summary = mu_arena_reserve(c->arena, sizeof(*summary));
		*summary =
		    (struct sch_gap_summary){.next = q->gaps, .qos = job->qos, .size_class = size_class};
		summary->end_usec = mu_arena_reserve(c->arena, (c->st->node_count + 1) * sizeof(int64_t));
		q->gaps = summary;
	}
	sch__cycle_line(c);
	summarize(c, q, job, summary);
	return has_gap(summary, least->nodes, until);
}
