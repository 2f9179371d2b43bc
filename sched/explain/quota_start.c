/* sched/explain/quota_start.c: see quota_start.h. */
#include "sched/explain/quota_start.h"

#include <stdlib.h>

#include "proto/base/map_walk.h"
#include "sched/backfill/quota_preview.h"
#include "sched/backfill/setup.h"
#include "sched/backfill/visit.h"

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

static bool refuses_all(struct sch_ledger *ledger, const struct sch_quota_option *option, size_t count)
{
	for (size_t i = 0; i < count; i++)
		if (!sch__ledger_refusal(ledger, &option[i].load, true))
			return false;
	return true;
}

int64_t sch__quota_allows_at(const struct sch_state *st, const struct sch_job *job,
			     const struct sch_part *part, int64_t from_usec, struct mu_arena *arena)
{
	struct sch_ledger *ledger = sch__ledger_open(st, arena);
	struct sch_quota_option option[SCH_QUOTA_OPTIONS_MAX];
	size_t count = sch__ledger_options(ledger, job, part, option);
	const struct sch_holding **next = NULL;

	while (from_usec < INT64_MAX && refuses_all(ledger, option, count)) {
		next = next ? next + 1 : holdings_by_end(ledger->tree, arena);
		if (!*next) {
			from_usec = INT64_MAX;
			continue;
		}
		sch__ledger_add(ledger, &(*next)->load, -1);
		if ((*next)->end_usec > from_usec)
			from_usec = (*next)->end_usec;
	}
	return from_usec;
}

/* ---- a job that takes the place of others ---- */

int64_t sch__start_with_victims(const struct sch_state *st, const struct sch_job *job,
				const struct sch_part *part, struct mu_arena *arena, struct sch_pick *pick,
				uint32_t *ret_count)
{
	struct sch_cycle c;

	sch__preview_open(&c, st, arena);
	struct sch_preview preview =
	    c.ledger ? sch__preview_within_quota(&c, job, part) : (struct sch_preview){0};

	if (!preview.start_usec && c.has_idle_victims && !job->het_count) {
		struct sch_rights rights = sch__job_rights(st, c.ledger, job, part, NULL);

		preview = sch__preview_start(&c, sch__queue_of(&c, part), &rights, job);
	}
	sch__cycle_close(&c);
	for (*ret_count = 0; *ret_count < preview.count; (*ret_count)++)
		pick[*ret_count] = preview.pick[*ret_count];
	return preview.start_usec;
}
