/* sched/select/license_gaps.c: see license_gaps.h. */
#include "sched/select/license_gaps.h"

#include <assert.h>
#include <stdlib.h>

#include "sched/state/licence.h"

struct changes {
	struct sch_lic_change *v;
	uint32_t count;
};

static int by_time(const void *a, const void *b)
{
	const struct sch_lic_change *x = a, *y = b;

	if (x->at_usec != y->at_usec)
		return x->at_usec < y->at_usec ? -1 : 1;
	return (x->count > 0) - (y->count > 0);
}

void sch__sort_license_changes(struct sch_lic_change *changes, uint32_t count)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf memory = {0};

	if (count < 2)
		return;
	uint32_t unordered = count - 1;

	while (unordered > 0 && by_time(&changes[unordered - 1], &changes[unordered]) >= 0)
		unordered--;
	qsort(changes, unordered, sizeof(*changes), by_time);
	mu_buf_add(&memory, changes, count * sizeof(*changes));
	const struct sch_lic_change *copy = (const struct sch_lic_change *)memory.data;
	uint32_t low = 0, high = count;

	for (uint32_t i = 0; i < count; i++) {
		if (high == unordered || (low < unordered && by_time(&copy[low], &copy[high - 1]) < 0))
			changes[i] = copy[low++];
		else
			changes[i] = copy[--high];
	}
}

/* Lists in order of time how the use of ASK will differ from the present one. */
static void list_changes(struct sch_line *line, const struct sch_view *view, const struct sch_lic_ask *ask,
			 struct changes *list)
{
	struct sch_lic_reader reader = {.ask = ask};

	list->count = 0;
	for (const struct sch_line_lic *l = line->lic; l; l = l->next, ++*line->steps) {
		if (l->dead || (l->plan && !sch__respects(view, l->plan)))
			continue;
		int64_t count = sch__lic_read(&reader, l->job);

		if (!count)
			continue;
		assert(list->count + 2 <= 2 * line->lic_count);
		if (l->from_usec) /* Otherwise it is running, and part of the present use. */
			list->v[list->count++] = (struct sch_lic_change){l->from_usec, count};
		list->v[list->count++] = (struct sch_lic_change){l->until_usec, -count};
	}
	sch__sort_license_changes(list->v, list->count);
}

/* The first start from FROM_USEC on at which SPARE, less the changes, is not negative for LENGTH_USEC. */
static int64_t first_gap(const struct changes *list, int64_t spare, int64_t from_usec, int64_t length_usec)
{
	int64_t start = from_usec;

	for (const struct sch_lic_change *change = list->v; change < list->v + list->count; change++) {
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
	struct changes list = {
	    .v = mu_arena_reserve(&arena, sizeof(struct sch_lic_change) * 2 * line->lic_count)};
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
