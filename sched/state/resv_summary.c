/* sched/state/resv_summary.c: see resv_summary.h. */
#include "sched/state/resv_summary.h"

#include "sched/state/resv.h"

static int64_t first_change_usec(const struct sch_resv *r)
{
	if (sch__resv_flag(r, RESV_FLAG_TIME_FLOAT))
		return INT64_MAX;
	if (sch__resv_flag(r, RESV_FLAG_PURGE_COMP) && r->row->active)
		return 0; /* That depends on its jobs. */
	return r->row->active ? r->row->end_usec : r->row->start_usec;
}

static bool may_replace_nodes(const struct sch_resv *r)
{
	if (sch__resv_flag(r, RESV_FLAG_SPEC_NODES | RESV_FLAG_ALL_NODES))
		return false;
	return r->row->node_cnt || sch__resv_flag(r, RESV_FLAG_REPLACE | RESV_FLAG_REPLACE_DOWN);
}

static bool has_movable_parts(const struct sch_resv *r)
{
	bool counts_parts = r->row->core_cnt || (r->row->gres && !r->row->node_cnt);

	return counts_parts && !sch__resv_flag(r, RESV_FLAG_SPEC_NODES | RESV_FLAG_ALL_NODES |
						      RESV_FLAG_STATIC | RESV_FLAG_MAINT);
}

bool sch__resv_parts_may_move(const struct sch_state *st, const struct sch_resv *r)
{
	return sch__since(st, SCH_LEVEL_RESV_PARTS_MOVE) && has_movable_parts(r);
}

static const struct sch_resv_summary *summary_of(const struct sch_state *st)
{
	struct sch_resv_summary *summary = &st->scratch->resvs;

	if (summary->valid)
		return summary;
	mu_bits_free(&summary->chosen);
	mu_bits_free(&summary->replaced);
	summary->first_change_usec = INT64_MAX;
	for (const struct sch_resv *r = sch__resv_next(st, NULL); r; r = sch__resv_next(st, r)) {
		if (first_change_usec(r) < summary->first_change_usec)
			summary->first_change_usec = first_change_usec(r);
		if (may_replace_nodes(r) || has_movable_parts(r))
			mu_bits_or(&summary->chosen, &r->nodes);
		if (sch__resv_flag(r, RESV_FLAG_REPLACE))
			mu_bits_or(&summary->replaced, &r->nodes);
	}
	summary->valid = true;
	return summary;
}

bool sch__resvs_may_be_due(const struct sch_state *st)
{
	return summary_of(st)->first_change_usec <= st->cluster->now_usec;
}

bool sch__resvs_may_need_nodes(const struct sch_state *st)
{
	const struct sch_resv_summary *summary = summary_of(st);

	for (uint32_t i = 0; i < summary->chosen.words; i++) {
		uint64_t usable = i < st->usable.words ? st->usable.word[i] : 0;

		if (summary->chosen.word[i] & ~usable)
			return true;
	}
	for (uint32_t rank = mu_bits_next(&summary->replaced, 0); rank != UINT32_MAX;
	     rank = mu_bits_next(&summary->replaced, rank + 1))
		if (st->by_rank[rank]->hold_count)
			return true;
	return mu_bits_intersects(&summary->chosen, &st->gpu_drained);
}

int64_t sch__resv_due(const struct sch_state *st)
{
	int64_t first = summary_of(st)->first_change_usec;

	if (!sch__resvs_may_be_due(st))
		return first == INT64_MAX ? 0 : first;
	first = 0;
	for (const struct sch_resv *r = sch__resv_next(st, NULL); r; r = sch__resv_next(st, r)) {
		const Mu__ReservationRow *w = r->row;
		bool over = w->end_usec <= st->cluster->now_usec && !w->active;
		int64_t at = w->active || over ? w->end_usec : w->start_usec;
		if ((over && r->jobs) || sch__resv_flag(r, RESV_FLAG_TIME_FLOAT))
			at = 0;
		if (sch__resv_flag(r, RESV_FLAG_PURGE_COMP) && w->idle_usec && at &&
		    w->idle_usec + w->purge_sec * SCH_USEC < at)
			at = w->idle_usec + w->purge_sec * SCH_USEC;
		if (at && (!first || at < first))
			first = at;
	}
	return first;
}

bool sch__clock_may_open_queue(const struct sch_state *st)
{
	return sch__since(st, SCH_LEVEL_BUILTIN_REVIEW) && !st->config.backfill && st->pending &&
	       sch__resv_due(st);
}
