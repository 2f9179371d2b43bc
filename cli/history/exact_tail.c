/* cli/history/exact_tail.c: see exact_tail.h. */
#include "cli/history/exact_tail.h"

#include <assert.h>
#include <string.h>

#include "proto/base/arena.h"
#include "proto/base/buf.h"

/* P(k + 1) / P(k) */
static double step_ratio(const struct draw *d, uint32_t k)
{
	double unmarked = d->total - d->marked;

	return (double)(d->marked - k) * (d->drawn - k) / ((k + 1.0) * (unmarked - d->drawn + k + 1.0));
}

/* Fills in P[0..HIGH], which is zeroed. Working outwards from the mode keeps every value in range. */
static void distribution(const struct draw *d, uint32_t high, double *p)
{
	uint32_t unmarked = d->total - d->marked, low = d->drawn > unmarked ? d->drawn - unmarked : 0;
	uint32_t mode =
	    (uint32_t)((d->drawn + UINT64_C(1)) * (d->marked + UINT64_C(1)) / (d->total + UINT64_C(2)));
	double sum = p[mode] = 1;

	for (uint32_t k = mode; k < high; k++)
		sum += p[k + 1] = p[k] * step_ratio(d, k);
	for (uint32_t k = mode; k > low; k--)
		sum += p[k - 1] = p[k] / step_ratio(d, k - 1);
	for (uint32_t k = low; k <= high; k++)
		p[k] /= sum;
}

double exact_tail(const struct draw *draws, size_t count)
{
	MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};
	size_t observed = 0;

	for (size_t i = 0; i < count; i++)
		observed += draws[i].observed;
	/* The distribution of the sum so far. Its last element stands for OBSERVED or more. */
	size_t bytes = (observed + 1) * sizeof(double);
	double *sum = mu_arena_alloc(&arena, bytes), *next = mu_arena_alloc(&arena, bytes);

	sum[0] = 1;
	for (const struct draw *d = draws; d < draws + count; d++) {
		assert(d->marked <= d->total && d->drawn <= d->total);
		uint32_t high = d->drawn < d->marked ? d->drawn : d->marked;
		double *p = mu_arena_alloc(&arena, (high + 1) * sizeof *p);

		distribution(d, high, p);
		memset(next, 0, bytes);
		for (size_t s = 0; s <= observed; s++)
			for (size_t k = 0; k <= high && sum[s] > 0; k++)
				next[s + k < observed ? s + k : observed] += sum[s] * p[k];
		memcpy(sum, next, bytes);
	}
	return sum[observed] < 1 ? sum[observed] : 1;
}
