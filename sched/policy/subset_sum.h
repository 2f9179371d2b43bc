/* sched/policy/subset_sum.h: chooses amounts that add up to a given sum exactly. Pure. */
#ifndef SCHED_POLICY_SUBSET_SUM_H
#define SCHED_POLICY_SUBSET_SUM_H

#include "sched/record/state.h"

/* The largest sum that is searched for, in units of the greatest common divisor of the amounts. */
enum { SCH_SUBSET_UNITS_MAX = 16384 };

/* Marks in RET_CHOSEN some of the COUNT amounts, none of which is negative, so that they add up to SUM. Of all such sets it
 * takes the one that prefers each amount to all later ones. It never takes an amount of 0. False if there is no such set,
 * or if it takes a search and SUM has too many units. A search costs COUNT times the units, divided by 64. */
bool sch__subset_with_sum(const int64_t *amount, uint32_t count, int64_t sum, struct mu_arena *arena,
			  bool *ret_chosen);

#endif
