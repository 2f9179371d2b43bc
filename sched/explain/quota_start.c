/* sched/explain/quota_start.c: see quota_start.h. */
#include "sched/explain/quota_start.h"

#include <stdlib.h>

#include "proto/base/map_walk.h"
#include "sched/backfill/owners.h"
#include "sched/backfill/plan_quota.h"
#include "sched/backfill/quota_turn.h"
#include "sched/backfill/reclaim.h"

/* ---- when a job is allowed ---- */

static int by_end(const void *a, const void *b)
{
	int64_t x = (*(const struct sch_holding *const *)a)->end_usec;
	int64_t y = (*(const struct sch_holding *const *)b)->end_usec;

	if (x == y)
		return 0;
	return x < y ? -1 : 1;
}

/* Ends with NULL. */
static const struct sch_holding **holdings_by_end(const struct sch_quota_tree *tree, struct mu_arena *arena)
{
	const struct sch_holding **list = mu_arena_alloc(arena, (tree->by_start.count + 1) * sizeof(void *));
	struct mu_map_walk walk;
	uint64_t start = 0;
	size_t count = 0;

	mu_map_walk_from_u64(&walk, &tree->by_start, 0);
	for (const struct sch_holding *holding; (holding = mu_map_walk_next_u64(&walk, &start));)
		list[count++] = holding;
	qsort(list, count, sizeof(void *), by_end);
	return list;
}

int64_t sch__quota_allows_at(const struct sch_state *st, const struct sch_job *job,
			     const struct sch_part *part, int64_t from_usec, struct mu_arena *arena)
{
	struct sch_ledger *ledger = sch__ledger_open(st, arena);
	struct sch_quota_load load;
	struct sch_quota_question question = {job, &load, .is_additional = true, .is_placed = true};
	const struct sch_holding **next = NULL;

	sch__ledger_estimate(ledger, job, part, &load);
	while (from_usec < INT64_MAX && sch__ledger_refusal(ledger, &question)) {
		next = next ? next + 1 : holdings_by_end(ledger->tree, arena);
		if (!*next) {
			from_usec = INT64_MAX;
			continue;
		}
		sch__ledger_release(ledger, *next);
		if ((*next)->end_usec > from_usec)
			from_usec = (*next)->end_usec;
	}
	sch__ledger_close(ledger);
	return from_usec;
}

/* ---- a job within its quota ---- */

static void assume_reclaimed(struct sch_line *line, const struct sch_victim *victim)
{
	for (const struct sch_held *held = victim->held; held < victim->held + victim->held_count; held++)
		sch__assume_end(line, held->alloc->node, held->job, victim->gone_usec, NULL);
}

/* NULL if JOB would not be served before the queue. */
static const struct sch_victim_list *victims_for(struct sch_cycle *c, const struct sch_job *job,
						 const struct sch_part *part, int64_t length_usec)
{
	struct sch_quota_load load;
	struct sch_quota_question question = {job, &load, .is_additional = true};

	sch__ledger_estimate(c->ledger, job, part, &load);
	struct sch_entitlement right = sch__ledger_entitlement(c->ledger, &question);

	if (!right.holder || sch__delays_turn(c, job, part, &load, c->now_usec + length_usec))
		return NULL;
	return sch__reclaim_list(c, &right);
}

int64_t sch__owner_start(const struct sch_start_search *usual, const struct sch_start_range *range,
			 struct sch_pick *pick, uint32_t *ret_count)
{
	const struct sch_job *job = usual->needs->job;
	const struct sch_part *part = usual->request->need.part;
	struct sch_start_search search = *usual;
	struct sch_view view = *usual->view;
	struct sch_cycle c;
	int64_t start = 0;

	sch__cycle_open(&c, usual->line->st, UINT32_MAX, usual->line->arena);
	sch__quota_open(&c);
	sch__owners_open(&c);
	const struct sch_victim_list *victims = victims_for(&c, job, part, range->length_usec);

	if (victims) {
		view.plans = SCH_SEE_CLAIMS;
		search.view = &view;
		search.line = sch__cycle_line(&c);
		for (uint32_t i = 0; part == job->shape->first && i < victims->count; i++)
			assume_reclaimed(search.line, &victims->v[i]);
		start = sch__earliest_start(&search, range, pick, ret_count);
	}
	sch__cycle_close(&c);
	return start;
}
