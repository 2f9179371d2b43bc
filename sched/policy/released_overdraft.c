/* sched/policy/released_overdraft.c: see released_overdraft.h. */
#include "sched/policy/released_overdraft.h"

#include "proto/base/map_walk.h"
#include "sched/policy/subset_sum.h"

/* What HOLDER's jobs that are not leaving hold of TRES T, and in AMOUNTS that of each one that may go. */
static int64_t list_amounts(struct sch_ledger *ledger, const struct sch_quota_holder *holder, uint32_t t,
			    struct mu_buf *amounts)
{
	int64_t staying = 0;

	for (uint32_t i = holder->index; i < ledger->tree->holder_count; i++) {
		const struct sch_quota_holder *leaf = ledger->tree->holder[i];
		struct mu_map_walk walk;
		uint64_t end = 0;

		if (!sch__holder_is_below(leaf, holder))
			continue;
		bool borrows = leaf->item[t].used > sch__ledger_at(ledger, leaf)[t].quota;

		mu_map_walk_from_u64(&walk, &leaf->by_end, 0);
		for (const struct sch_holding *holding; (holding = mu_map_walk_next_u64(&walk, &end));) {
			struct sch_quota_load whole = holding->load;

			if (sch__ledger_counts_as_gone(ledger, holding))
				continue;
			staying += holding->load.amount[t];
			if (holding->job->het_count)
				sch__running_load(ledger, holding->job, &whole);
			if (borrows && !whole.pinned && !holding->job->het_offset)
				mu_buf_add(amounts, &whole.amount[t], sizeof(int64_t));
		}
	}
	return staying;
}

/* Whether whole jobs of HOLDER add up to exactly what it has borrowed of TRES T. */
static bool can_repay_exactly(struct sch_ledger *ledger, const struct sch_quota_holder *holder, uint32_t t)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf amounts = {0};
	struct sch_ledger_entry *entry = &sch__ledger_at(ledger, holder)[t];

	if (entry->knows_repayment)
		return entry->can_repay_exactly;
	int64_t borrowed = list_amounts(ledger, holder, t, &amounts) - entry->quota;
	uint32_t count = (uint32_t)(amounts.len / sizeof(int64_t));
	bool *chosen = mu_arena_reserve(ledger->arena, count + 1);

	entry->knows_repayment = true;
	entry->can_repay_exactly = borrowed <= 0 || sch__subset_with_sum((const void *)amounts.data, count,
									 borrowed, ledger->arena, chosen);
	return entry->can_repay_exactly;
}

bool sch__released_may_take(struct sch_ledger *ledger, const struct sch_quota_holder *holder,
			    const struct sch_quota_load *victim)
{
	const struct sch_ledger_entry *entry = sch__ledger_at(ledger, holder);

	for (uint32_t t = 0; t < ledger->tree->tres_count; t++) {
		int64_t borrowed = entry[t].staying - entry[t].quota;

		if (!sch__has_tres(holder->names & victim->uses, t) || borrowed <= 0)
			continue;
		if (victim->amount[t] <= borrowed)
			return true;
		if (!sch__since(ledger->st, SCH_LEVEL_QUOTA_GUARANTEE) && borrowed <= holder->item[t].pinned)
			continue;
		if (!can_repay_exactly(ledger, holder, t))
			return true;
	}
	return false;
}
