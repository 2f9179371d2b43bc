/* sched/policy/subset_sum.c: see subset_sum.h. */
#include "sched/policy/subset_sum.h"

enum { WORD_BITS = 64 };

/* Of the amounts up to SUM; 0 if there is none. */
static int64_t common_divisor(const int64_t *amount, uint32_t count, int64_t sum)
{
	int64_t divisor = 0;

	for (uint32_t i = 0; i < count && divisor != 1; i++)
		for (int64_t other = amount[i] <= sum ? amount[i] : 0; other;) {
			int64_t remainder = divisor % other;

			divisor = other;
			other = remainder;
		}
	return divisor;
}

/* The sums that the last amounts can make, in units. */
struct sums {
	uint64_t bit[SCH_SUBSET_UNITS_MAX / WORD_BITS + 1];
	uint32_t words;
	uint32_t
	    *from; /* for each: the highest index from which on the amounts make it; 0 also if they do not */
};

static void add_amount(struct sums *sums, uint32_t units, uint32_t index)
{
	uint32_t whole = units / WORD_BITS, part = units % WORD_BITS;

	for (uint32_t w = sums->words; w-- > whole;) {
		uint64_t shifted = sums->bit[w - whole] << part;

		if (part && w > whole)
			shifted |= sums->bit[w - whole - 1] >> (WORD_BITS - part);
		for (uint64_t fresh = shifted & ~sums->bit[w]; fresh; fresh &= fresh - 1)
			sums->from[w * WORD_BITS + (uint32_t)__builtin_ctzll(fresh)] = index;
		sums->bit[w] |= shifted;
	}
}

/* Takes each amount that still fits, and with SUMS only if the later ones can make the rest. True if nothing is left. */
static bool take_in_order(const int64_t *amount, uint32_t count, int64_t left, const struct sums *sums,
			  int64_t unit, bool *ret_chosen)
{
	for (uint32_t i = 0; i < count; i++) {
		bool fits = amount[i] > 0 && amount[i] <= left;

		ret_chosen[i] = fits && (!sums || sums->from[(left - amount[i]) / unit] > i);
		if (ret_chosen[i])
			left -= amount[i];
	}
	return left == 0;
}

bool sch__subset_with_sum(const int64_t *amount, uint32_t count, int64_t sum, struct mu_arena *arena,
			  bool *ret_chosen)
{
	if (take_in_order(amount, count, sum, NULL, 1, ret_chosen))
		return true;
	int64_t unit = common_divisor(amount, count, sum);

	if (!unit || sum % unit || sum / unit > SCH_SUBSET_UNITS_MAX)
		return false;
	struct sums sums = {.bit = {1}, .words = (uint32_t)(sum / unit) / WORD_BITS + 1};

	sums.from = mu_arena_alloc(arena, (size_t)sums.words * WORD_BITS * sizeof(*sums.from));
	sums.from[0] = count;
	for (uint32_t i = count; i-- > 0;)
		if (amount[i] <= sum)
			add_amount(&sums, (uint32_t)(amount[i] / unit), i);
	return take_in_order(amount, count, sum, &sums, unit, ret_chosen);
}
