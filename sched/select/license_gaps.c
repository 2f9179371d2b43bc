/* sched/select/license_gaps.c: see license_gaps.h. */
#include "sched/select/license_gaps.h"

#include <assert.h>
#include <stdlib.h>

#include "sched/state/licence.h"

struct change {
	int64_t at_usec;
	int64_t count; /* negative if licenses are given back */
};

struct changes {
	struct change *v;
	uint32_t count;
};

/* What is given back comes first. */
static int by_time(const void *a, const void *b)
{
	const struct change *x = a, *y = b;

	if (x->at_usec != y->at_usec)
		return x->at_usec < y->at_usec ? -1 : 1;
	if (x->count != y->count)
		return x->count < y->count ? -1 : 1;
	return 0;
}

/* Lists in order of time how the use of ASK will differ from the present one. */
static void list_changes(struct sch_line *line, const struct sch_view *view, const struct sch_lic_ask *ask,
			 struct changes *list)
{
	list->count = 0;
	for (const struct sch_line_lic *l = line->lic; l; l = l->next, ++*line->steps) {
		if (l->dead || (l->plan && !sch__respects(view, l->plan)))
			continue;
		int64_t count = sch__lic_of(l->job, ask);

		if (!count)
			continue;
		assert(list->count + 2 <= 2 * line->lic_count);
		if (l->from_usec) /* Otherwise it is running, and part of the present use. */
			list->v[list->count++] = (struct change){l->from_usec, count};
		list->v[list->count++] = (struct change){l->until_usec, -count};
	}
	qsort(list->v, list->count, sizeof(list->v[0]), by_time);
}

/* The first start from FROM_USEC on at which SPARE, less the changes, is not negative for LENGTH_USEC. */
static int64_t first_gap(const struct changes *list, int64_t spare, int64_t from_usec, int64_t length_usec)
{
	int64_t start = from_usec;

	for (const struct change *change = list->v; change < list->v + list->count; change++) {
		if (spare < 0 && change->at_usec > start)
			start = change->at_usec;
		if (change->at_usec - start >= length_usec)
			return start;
		spare -= change->count;
	}
	return spare < 0 ? INT64_MAX : start;
}

int64_t sch__license_gap(struct sch_line *line, const struct sch_view *view,
			 const struct sch_start_range *range)
{
	MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};
	int64_t start = range->from_usec;
	struct sch_lic_ask *ask;

	if (!view->licenses || !line->lic)
		return start;
	struct changes list = {.v = mu_arena_reserve(&arena, sizeof(struct change) * 2 * line->lic_count)};
	uint32_t asks = sch__lic_parse(view->licenses, &arena, &ask);

	for (uint32_t i = 0; i < asks && start < range->before_usec; i++) {
		const struct sch_lic *license = mu_map_get(&line->st->lics, ask[i].name, ask[i].len);

		if (!license)
			return INT64_MAX;
		int64_t spare = (int64_t)license->total - license->deficit - license->used - ask[i].count;

		list_changes(line, view, &ask[i], &list);
		start = first_gap(&list, spare, start, range->length_usec);
	}
	return start;
}
