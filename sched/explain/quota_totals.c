/* sched/explain/quota_totals.c: see sched/quota_totals.h. */
#include "sched/quota_totals.h"

#include <string.h>

#include "sched/policy/borrowing.h"
#include "sched/state/account.h"

/* All arrays are tables of the ledger. */
struct sch_quota_totals {
	struct sch_ledger *ledger;
	int64_t sec;
	int64_t *borrowed, *lent;
	struct sch_lending now;
};

struct sch_quota_totals *sch_quota_totals_new(struct sch_ledger *ledger)
{
	const struct sch_quota_tree *tree = ledger->tree;
	struct sch_quota_totals totals = {.ledger = ledger,
					  .borrowed = sch__ledger_table(ledger),
					  .lent = sch__ledger_table(ledger),
					  .now = sch__lending_new(ledger)};

	for (uint32_t i = 0; i < tree->holder_count; i++) {
		struct sch_quota_load load = {.leaf = tree->holder[i]};

		if (load.leaf->rest)
			continue;
		for (uint32_t t = 0; t < tree->tres_count; t++)
			load.amount[t] = sch__ledger_at(ledger, load.leaf)[t].used;
		sch__ledger_add(ledger, &load, -1);
	}
	return mu_arena_dup(ledger->arena, &totals, sizeof totals);
}

/* The tree's count of TRES if no account has a quota of NAME. */
static uint32_t tres_index(const struct sch_ledger *ledger, const char *name)
{
	uint32_t number = sch__tres_known(ledger->st, name), t = 0;

	while (t < ledger->tree->tres_count && ledger->tree->tres[t] != number)
		t++;
	return t;
}

static struct sch_quota_holder *holder_of(const struct sch_ledger *ledger, const char *account, uint32_t uses)
{
	return sch__quota_leaf(ledger->tree, sch__assoc_at(ledger->st, account, NULL, NULL), uses);
}

const struct sch_quota_load *sch_quota_totals_load(struct sch_quota_totals *totals, const char *account,
						   Mu__TresCount *const *held, size_t count)
{
	struct sch_ledger *ledger = totals->ledger;
	struct sch_quota_load load = {0};

	for (size_t i = 0; i < count; i++) {
		uint32_t t = tres_index(ledger, held[i]->name);

		if (t < ledger->tree->tres_count && held[i]->count > 0) {
			load.amount[t] = held[i]->count;
			load.uses |= UINT32_C(1) << t;
		}
	}
	if (!load.uses)
		return NULL;
	load.leaf = holder_of(ledger, account, load.uses);
	return mu_arena_dup(ledger->arena, &load, sizeof load);
}

bool sch_quota_totals_is_uncovered(const struct sch_quota_totals *totals, const char *account,
				   const char *tres)
{
	uint32_t t = tres_index(totals->ledger, tres);

	return t < totals->ledger->tree->tres_count &&
	       !holder_of(totals->ledger, account, UINT32_C(1) << t)->guarantees;
}

void sch_quota_totals_hold(struct sch_quota_totals *totals, const struct sch_quota_load *load, int sign)
{
	sch__ledger_add(totals->ledger, load, sign);
}

void sch_quota_totals_advance(struct sch_quota_totals *totals, int64_t sec)
{
	const struct sch_ledger *ledger = totals->ledger;
	size_t count = (size_t)ledger->tree->holder_count * ledger->tree->tres_count;

	if (sec <= 0)
		return;
	sch__lending_update(ledger, &totals->now);
	for (size_t i = 0; i < count; i++) {
		totals->borrowed[i] += sec * sch__borrowed(&ledger->entry[i]);
		totals->lent[i] += sec * totals->now.lent[i];
	}
	totals->sec += sec;
}

size_t sch_quota_totals_get(const struct sch_quota_totals *totals, Mu__QuotaUse **ret)
{
	const struct sch_ledger *ledger = totals->ledger;
	const struct sch_quota_tree *tree = ledger->tree;
	size_t count = 0;

	*ret = mu_arena_alloc(ledger->arena, (size_t)tree->holder_count * tree->tres_count * sizeof **ret);
	for (uint32_t i = 1; i < tree->holder_count; i++) {
		const struct sch_quota_holder *holder = tree->holder[i];

		for (uint32_t t = 0; t < tree->tres_count && holder != holder->parent->rest; t++) {
			Mu__QuotaUse use = MU__QUOTA_USE__INIT;
			int64_t quota = sch__ledger_at(ledger, holder)[t].quota;

			if (!sch__has_tres(holder->names, t))
				continue;
			use.account = holder->assoc->row->account;
			use.tres = ledger->st->accounts.tres_name[tree->tres[t]];
			use.effective =
			    totals->sec && quota > INT64_MAX / totals->sec ? INT64_MAX : totals->sec * quota;
			use.borrowed = sch__ledger_row(ledger, totals->borrowed, holder)[t];
			use.lent = sch__ledger_row(ledger, totals->lent, holder)[t];
			(*ret)[count++] = use;
		}
	}
	return count;
}
