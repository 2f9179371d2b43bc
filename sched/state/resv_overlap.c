/* sched/state/resv_overlap.c: see resv_overlap.h. */
#include "sched/state/resv_overlap.h"

#include <stdlib.h>

enum { WANTED_TIMES_MAX = 32 };

struct span {
	int64_t from_usec, until_usec;
	const struct sch_resv *resv;
};

bool sch__resv_times_meet(const struct sch_resv *want, const struct sch_resv *other, int64_t now_usec)
{
	int64_t from_usec = 0;
	int64_t until_usec = 0;

	for (uint32_t k = 0;
	     k < WANTED_TIMES_MAX && sch__resv_time(want, now_usec, k, &from_usec, &until_usec); k++)
		if (sch__resv_meets(other, now_usec, from_usec, until_usec))
			return true;
	return false;
}

static struct span span_of(const struct sch_resv *r, int64_t now_usec)
{
	struct span span = {.resv = r};
	struct span second = {0};

	(void)sch__resv_time(r, now_usec, 0, &span.from_usec, &span.until_usec);
	if (sch__resv_time(r, now_usec, 1, &second.from_usec, &second.until_usec))
		span.until_usec = INT64_MAX;
	return span;
}

static void fill_spans(const struct sch_state *st, struct sch_resv_spans *spans)
{
	for (const struct sch_resv *r = sch__resv_next(st, NULL); r; r = sch__resv_next(st, r)) {
		struct span span = span_of(r, st->cluster->now_usec);

		mu_buf_add(&spans->list, &span, sizeof span);
	}
}

void sch__resv_spans_free(struct sch_resv_spans *spans)
{
	mu_buf_free(&spans->list);
}

/* Adds what R holds, except on the nodes in SPARED. */
static void take(struct sch_resv_taken *taken, const struct sch_resv *r, const struct mu_bits *spared)
{
	MU_CLEANUP(mu_bits_free) struct mu_bits nodes = {0};

	mu_bits_copy(&nodes, &r->nodes);
	mu_bits_andnot(&nodes, spared);
	if (!r->part_count)
		mu_bits_or(&taken->whole, &nodes);
	for (uint32_t i = 0; i < r->part_count; i++) {
		uint32_t rank = r->part[i].node->rank;
		struct sch_resv_units *units = mu_map_get_u64(&taken->units, rank);

		if (!mu_bits_test(&nodes, rank))
			continue;
		if (!units) {
			units = calloc(1, sizeof *units);
			if (!units)
				abort();
			mu_map_put_u64(&taken->units, rank, units);
		}
		sch__resv_units_add(units, &r->part[i].units);
	}
}

void sch__resv_find_taken(const struct sch_state *st, struct sch_resv_spans *spans,
			  const struct sch_resv *want, const struct sch_resv *old,
			  struct sch_resv_taken *taken)
{
	static const struct mu_bits none;
	const uint64_t overlays = RESV_FLAG_MAINT | RESV_FLAG_OVERLAP;
	int64_t now_usec = st->cluster->now_usec;
	struct span own = span_of(want, now_usec);

	if (sch__resv_flag(want, overlays))
		return;
	if (!spans->list.len)
		fill_spans(st, spans);
	const struct span *list = (const void *)spans->list.data;

	for (size_t i = 0; i < spans->list.len / sizeof *list; i++) {
		const struct sch_resv *other = list[i].resv;

		if (list[i].from_usec >= own.until_usec || list[i].until_usec <= own.from_usec)
			continue;
		if (other == old || !sch__resv_times_meet(want, other, now_usec))
			continue;
		/* One that was laid over it does not keep it from changing where it is already. */
		bool is_laid_over = old && sch__resv_flag(other, overlays);

		take(taken, other, is_laid_over ? &old->nodes : &none);
	}
}

void sch__resv_taken_free(struct sch_resv_taken *taken)
{
	uint64_t rank = 0;

	for (struct sch_resv_units *units; (units = mu_map_next_u64(&taken->units, rank, &rank)); rank++) {
		sch__resv_units_free(units);
		free(units);
	}
	mu_map_clear(&taken->units);
	mu_bits_free(&taken->whole);
}
