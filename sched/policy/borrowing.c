/* sched/policy/borrowing.c: see borrowing.h. */
#include "sched/policy/borrowing.h"

#include "proto/base/map_walk.h"
#include "proto/base/min_max.h"
#include "sched/policy/node_use.h"
#include "sched/policy/released_overdraft.h"
#include "sched/policy/released_reclaim.h"
#include "sched/policy/uncounted_jobs.h"
#include "sched/state/account.h"
#include "sched/state/het_lookup.h"
#include "sched/state/plan.h"

/* ---- jobs ---- */

void sch__running_load(struct sch_ledger *ledger, const struct sch_job *job, struct sch_quota_load *ret)
{
	*ret = (struct sch_quota_load){.job = job};
	for (uint32_t k = 0; k < sch__het_size(job); k++) {
		const struct sch_job *component = sch__het_part(ledger->st, job, k);
		const struct sch_holding *holding =
		    component ? sch__quota_holding(ledger->tree, component) : NULL;

		if (holding)
			sch__load_merge(ledger, ret, &holding->load);
	}
	if (!ret->leaf)
		sch__uncounted_load(ledger, job, ret);
	if (!sch__since(ledger->st, SCH_LEVEL_RECLAIM_BY_AMOUNT))
		ret->covered_by = sch__released_cover(ledger, job);
}

const struct sch_quota_load *sch__load_of_run(struct sch_ledger *ledger, const struct sch_job *job)
{
	static const struct sch_quota_load none;

	if (!ledger)
		return &none;
	if (job->run->holding && !job->het_count && ledger->counts_nodes)
		return &job->run->holding->load;
	struct sch_quota_load *load = mu_arena_reserve(ledger->arena, sizeof(*load));

	sch__running_load(ledger, job, load);
	return load;
}

bool sch__has_borrowed(const struct sch_ledger *ledger, const struct sch_job *job,
		       const struct sch_quota_load *load)
{
	const struct sch_quota_holder *holder = sch__load_holder(load);

	for (uint32_t t = 0; t < ledger->tree->tres_count; t++)
		if (sch__has_tres(holder->names, t) &&
		    holder->item[t].used > sch__ledger_at(ledger, holder)[t].quota)
			return true;
	return job->run->above_quota;
}

bool sch__may_be_moved(struct sch_ledger *ledger, const struct sch_quota_load *load)
{
	const struct sch_quota_holder *holder = sch__load_holder(load);

	if (!ledger->counts_nodes || !holder || !holder->guarantees)
		return false;
	if (load->pinned || !sch__has_spare_node(ledger, load, true))
		return false;
	struct sch_blocked_gpus nothing = {.node_gpus = load->job->run->alloc->node->gpus};

	return sch__has_borrowed(ledger, load->job, load) ||
	       sch__blocks_too_much(ledger, holder, SCH_BLOCKERS_IN_STATE, &nothing);
}

/* Whether the running job with LOAD may still be taken to free a spare node of HOLDER. A department has none, because
 * the marks of its teams do not show whether it has borrowed. */
static bool is_on_spare_node(struct sch_ledger *ledger, const struct sch_quota_holder *holder,
			     const struct sch_quota_load *load)
{
	return holder == sch__load_holder(load) && sch__may_be_moved(ledger, load) &&
	       sch__has_spare_node(ledger, load, false);
}

/* How far a taker may go beyond what an account has borrowed. */
enum reach { ABOVE_SHARE, ABOVE_QUOTA, WHOLE_JOBS, SPARE_NODES };

static enum reach reach_of(const struct sch_ledger *ledger, enum sch_standing_kind taker)
{
	if (taker == SCH_WITHIN_SHARE)
		return ABOVE_SHARE;
	if (taker == SCH_WITHIN_PARENT_QUOTA)
		return WHOLE_JOBS;
	if (taker != SCH_BEYOND_QUOTA)
		return SPARE_NODES;
	/* What PreemptType took of a share or quota would be reclaimed at once, again and again. */
	return ledger->has_shares ? ABOVE_SHARE : ABOVE_QUOTA;
}

/* As sch__overdraft, for HOLDER alone. It is enough that it has borrowed one of the TRES. */
static int64_t overdraft_of(struct sch_ledger *ledger, const struct sch_quota_holder *holder,
			    const struct sch_quota_load *victim, enum sch_standing_kind taker)
{
	const struct sch_ledger_entry *entry = sch__ledger_at(ledger, holder);
	enum reach reach = reach_of(ledger, taker);
	int64_t least = SCH_NOT_BORROWED;

	if (!(holder->names & victim->uses))
		return 0;
	if (!ledger->counts_nodes)
		return sch__released_overdraft(ledger, holder, victim, taker);
	for (uint32_t t = 0; t < ledger->tree->tres_count; t++) {
		int64_t borrowed =
		    entry[t].staying - (reach == ABOVE_SHARE ? entry[t].share : entry[t].quota);

		if (!sch__has_tres(holder->names & victim->uses, t))
			continue;
		if (victim->amount[t] <= borrowed)
			return 0;
		if (borrowed > 0 && reach >= WHOLE_JOBS)
			least = MU_MIN(least, victim->amount[t] - borrowed);
		else if (reach == SPARE_NODES && is_on_spare_node(ledger, holder, victim))
			least = MU_MIN(least, victim->amount[t]);
	}
	return least;
}

/* As sch__overdraft, for a victim that holds nothing with a quota. */
static int64_t uncounted_overdraft(struct sch_ledger *ledger, const struct sch_job_standing *taker,
				   const struct sch_quota_load *victim)
{
	const struct sch_quota_holder *holder = victim->home;

	if (taker->kind == SCH_BEYOND_QUOTA)
		return 0;
	if (taker->kind != SCH_IN_PLACE_OF_OWN && sch__uncounted_is_borrowing(ledger, taker->holder, victim))
		return 0;
	if (!holder || taker->kind != SCH_WITHIN_OWN_QUOTA || sch__holder_is_below(holder, taker->holder))
		return SCH_NOT_BORROWED;
	for (; holder->guarantees && !sch__holder_is_below(taker->holder, holder); holder = holder->parent)
		if (!is_on_spare_node(ledger, holder, victim))
			return SCH_NOT_BORROWED;
	return victim->home->guarantees ? 1 : SCH_NOT_BORROWED;
}

int64_t sch__overdraft(struct sch_ledger *ledger, const struct sch_job_standing *taker,
		       const struct sch_quota_load *victim)
{
	const struct sch_quota_holder *leaf = victim->leaf;
	bool moves_own_jobs = ledger->counts_nodes && taker->kind == SCH_WITHIN_OWN_QUOTA;
	int64_t most = 0;

	if (!leaf)
		return uncounted_overdraft(ledger, taker, victim);
	if (taker->kind == SCH_BEYOND_QUOTA && (leaf == taker->holder || !leaf->guarantees))
		return 0;
	if (victim->pinned ||
	    (victim->covered_by && !sch__holder_is_below(taker->holder->parent, victim->covered_by)))
		return SCH_NOT_BORROWED;
	if (leaf == taker->holder && (moves_own_jobs || taker->kind == SCH_IN_PLACE_OF_OWN))
		return overdraft_of(ledger, leaf, victim, taker->kind);
	if (taker->kind == SCH_IN_PLACE_OF_OWN || sch__holder_is_below(leaf, taker->holder))
		return SCH_NOT_BORROWED;
	for (const struct sch_quota_holder *holder = leaf;
	     holder->guarantees && !sch__holder_is_below(taker->holder, holder); holder = holder->parent)
		most = MU_MAX(most, overdraft_of(ledger, holder, victim, taker->kind));
	return most;
}

/* Whether some job could reclaim the running job with LOAD, as far as that depends on the job's own account. */
static bool could_be_reclaimed(struct sch_ledger *ledger, const struct sch_quota_load *load)
{
	if (!load->leaf)
		return sch__uncounted_is_borrowing(ledger, NULL, load) || sch__may_be_moved(ledger, load);
	if (load->pinned || load->covered_by == load->leaf)
		return false;
	return !load->leaf->guarantees ||
	       overdraft_of(ledger, load->leaf, load, SCH_WITHIN_OWN_QUOTA) != SCH_NOT_BORROWED;
}

void sch__repay(struct sch_ledger *ledger, const struct sch_quota_load *load,
		const struct sch_quota_holder *taker, int sign)
{
	sch__ledger_hand_over(ledger, load, taker, sign);
	sch__node_use_add_whole(ledger, load, -sign);
}

bool sch__is_borrowing(struct sch_ledger *ledger, const struct sch_job *job)
{
	struct sch_quota_load load;

	if (!ledger)
		return false;
	sch__running_load(ledger, job, &load);
	return (load.leaf || load.home) && (job->run->reclaim.account || could_be_reclaimed(ledger, &load));
}

/* Whether the job that has chosen VICTIM still waits, but no quota is large enough for it any more. */
static bool has_lost_its_quota(struct sch_ledger *ledger, const struct sch_job *victim)
{
	const struct sch_job *by = sch__job(ledger->st, victim->run->reclaim.by);
	const struct sch_part *part = by && by->queued ? sch__plan_part(ledger->st, by) : NULL;
	struct sch_quota_option option[SCH_QUOTA_OPTIONS_MAX];

	if (!part || ledger->has_shares)
		return false;
	for (size_t i = sch__ledger_options(ledger, by, part, option); i-- > 0;)
		if (sch__ledger_could_cover(ledger, &option[i].load))
			return false;
	return true;
}

/* If so, VICTIM counts as gone from then on. */
static bool reclaim_still_holds(struct sch_ledger *ledger, const struct sch_job *victim)
{
	const struct sch_assoc *account =
	    sch__assoc_at(ledger->st, sch__text(victim->run->reclaim.account), NULL, NULL);
	struct sch_job_standing taker = {SCH_WITHIN_OWN_QUOTA, sch__quota_home(ledger->tree, account)};
	struct sch_quota_load load;

	sch__running_load(ledger, victim, &load);
	if (load.leaf == taker.holder)
		taker.kind = SCH_IN_PLACE_OF_OWN;
	if (!victim->run->reclaim.beyond_borrowed &&
	    (sch__overdraft(ledger, &taker, &load) == SCH_NOT_BORROWED || has_lost_its_quota(ledger, victim)))
		return false;
	sch__repay(ledger, &load, taker.holder, 1);
	return true;
}

size_t sch__victims_to_spare(const struct sch_state *st, struct mu_arena *arena, struct sch_job ***ret)
{
	struct sch_ledger *ledger = sch__ledger_open_for_signals(st, arena);
	struct mu_map_walk walk;
	uint64_t id = 0;
	size_t count = 0;

	*ret = mu_arena_alloc(arena, (ledger->tree->leaving.count + st->exempts.count + 1) * sizeof(void *));
	mu_map_walk_from_u64(&walk, &ledger->tree->leaving, 0);
	for (const struct sch_holding *holding; (holding = mu_map_walk_next_u64(&walk, &id));) {
		struct sch_job *job = holding->job;

		if (job->run->reclaim.due_usec && !job->het_offset && !reclaim_still_holds(ledger, job))
			(*ret)[count++] = job;
	}
	mu_map_walk_from_u64(&walk, &st->exempts, 0);
	for (struct sch_job *job;
	     sch__since(st, SCH_LEVEL_QUOTA_GUARANTEE) && (job = mu_map_walk_next_u64(&walk, &id));)
		if (job->run->reclaim.due_usec && !job->het_offset &&
		    !sch__quota_holding(ledger->tree, job) && !reclaim_still_holds(ledger, job))
			(*ret)[count++] = job;
	return count;
}

/* ---- accounts ---- */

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
