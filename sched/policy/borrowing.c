/* sched/policy/borrowing.c: see borrowing.h. */
#include "sched/policy/borrowing.h"

#include "sched/state/account.h"

bool sch__is_above_share(const struct sch_ledger *ledger, const struct sch_quota_load *victim,
			 const struct sch_quota_holder *taker)
{
	for (const struct sch_quota_holder *holder = victim->leaf;
	     holder && holder->guarantees && !sch__holder_is_below(taker, holder); holder = holder->parent) {
		const struct sch_ledger_entry *entry = sch__ledger_at(ledger, holder);
		uint32_t counted = holder->names & victim->uses;
		bool is_above = !counted;

		for (uint32_t t = 0; t < ledger->tree->tres_count; t++)
			if (sch__has_tres(counted, t) &&
			    victim->amount[t] <= entry[t].staying - entry[t].share)
				is_above = true;
		if (!is_above)
			return false;
	}
	return true;
}

static int64_t at_least_0(int64_t value)
{
	return value > 0 ? value : 0;
}

int64_t sch__borrowed(const struct sch_ledger_entry *entry)
{
	return at_least_0(entry->used - entry->quota);
}

static int64_t lendable(const struct sch_ledger_entry *entry)
{
	return at_least_0(entry->quota - entry->used - entry->kept);
}

/* The children of a holder lend what their siblings borrow inside it, and what it lends itself. */
static void find_lent(const struct sch_ledger *ledger, uint32_t t, int64_t *lent, int64_t *wanted,
		      int64_t *offered)
{
	const struct sch_quota_tree *tree = ledger->tree;

	for (uint32_t i = 1; i < tree->holder_count; i++) {
		const struct sch_quota_holder *holder = tree->holder[i];
		const struct sch_ledger_entry *entry = &sch__ledger_at(ledger, holder)[t];

		sch__ledger_row(ledger, wanted, holder->parent)[t] += sch__borrowed(entry);
		if (holder->guarantees)
			sch__ledger_row(ledger, offered, holder->parent)[t] += lendable(entry);
		else /* What nobody owns is used first. */
			sch__ledger_row(ledger, wanted, holder->parent)[t] -= lendable(entry);
	}
	for (uint32_t i = 1; i < tree->holder_count; i++) {
		const struct sch_quota_holder *holder = tree->holder[i], *parent = holder->parent;
		int64_t own = lendable(&sch__ledger_at(ledger, holder)[t]);
		int64_t all = sch__ledger_row(ledger, offered, parent)[t];
		int64_t taken = at_least_0(sch__ledger_row(ledger, wanted, parent)[t] +
					   sch__ledger_row(ledger, lent, parent)[t] -
					   sch__borrowed(&sch__ledger_at(ledger, parent)[t]));

		if (taken < all)
			own = (int64_t)mu_fixed_muldiv((uint64_t)own, (uint64_t)taken, (uint64_t)all);
		sch__ledger_row(ledger, lent, holder)[t] = own;
	}
}

struct sch_lending sch__lending_new(const struct sch_ledger *ledger)
{
	return (struct sch_lending){sch__ledger_table(ledger), sch__ledger_table(ledger),
				    sch__ledger_table(ledger)};
}

void sch__lending_update(const struct sch_ledger *ledger, struct sch_lending *lending)
{
	for (size_t i = 0; i < (size_t)ledger->tree->holder_count * ledger->tree->tres_count; i++)
		lending->wanted[i] = lending->offered[i] = 0;
	for (uint32_t t = 0; t < ledger->tree->tres_count; t++)
		find_lent(ledger, t, lending->lent, lending->wanted, lending->offered);
}

static int64_t *lent_table(struct sch_ledger *ledger)
{
	if (ledger->lent)
		return ledger->lent;
	struct sch_lending lending = sch__lending_new(ledger);

	sch__lending_update(ledger, &lending);
	ledger->lent = lending.lent;
	return ledger->lent;
}

/* By how much the top-level quotas of TRES T exceed what the nodes in service have. */
static int64_t excess(const struct sch_ledger *ledger, uint32_t t)
{
	const struct sch_quota_tree *tree = ledger->tree;
	int64_t promised = 0;

	for (uint32_t i = 1; i < tree->holder_count; i++)
		if (tree->holder[i]->parent == tree->holder[0])
			promised += tree->holder[i]->item[t].quota;
	return at_least_0(promised - sch__ledger_at(ledger, tree->holder[0])[t].quota);
}

size_t sch__quota_uses(struct sch_ledger *ledger, const struct sch_assoc *assoc, Mu__QuotaUse ***ret)
{
	const struct sch_quota_holder *holder =
	    ledger ? mu_map_get_u64(&ledger->tree->by_assoc, assoc->row->id) : NULL;
	size_t count = 0;

	if (!holder)
		return 0;
	*ret = mu_arena_alloc(ledger->arena, ledger->tree->tres_count * sizeof(void *));
	for (uint32_t t = 0; t < ledger->tree->tres_count; t++) {
		const struct sch_ledger_entry *entry = &sch__ledger_at(ledger, holder)[t];
		Mu__QuotaUse use = MU__QUOTA_USE__INIT;

		if (!sch__has_tres(holder->names, t))
			continue;
		use.tres = ledger->st->accounts.tres_name[ledger->tree->tres[t]];
		SCH_SET(&use, quota, holder->item[t].quota);
		SCH_SET(&use, effective, entry->quota);
		SCH_SET(&use, used, entry->used);
		SCH_SET(&use, borrowed, sch__borrowed(entry));
		SCH_SET(&use, lent, sch__ledger_row(ledger, lent_table(ledger), holder)[t]);
		if (holder->parent == ledger->tree->holder[0])
			SCH_SET(&use, excess, excess(ledger, t));
		(*ret)[count++] = mu_arena_dup(ledger->arena, &use, sizeof use);
	}
	return count;
}
