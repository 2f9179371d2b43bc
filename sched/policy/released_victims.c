/* sched/policy/released_victims.c: see released_victims.h. */
#include "sched/policy/released_victims.h"

#include "proto/base/map_walk.h"
#include "sched/policy/released_node_use.h"
#include "sched/policy/released_overdraft.h"
#include "sched/policy/released_reclaim.h"
#include "sched/policy/released_uncounted.h"
#include "sched/state/account.h"
#include "sched/state/plan.h"

static bool has_borrowed(const struct sch_ledger *ledger, const struct sch_quota_load *load)
{
	const struct sch_quota_holder *holder = sch__load_holder(load);

	for (uint32_t t = 0; t < ledger->tree->tres_count; t++)
		if (sch__has_tres(holder->names, t) &&
		    holder->item[t].used > sch__ledger_at(ledger, holder)[t].quota)
			return true;
	return load->job->run->above_quota;
}

/* Whether the running job with LOAD may still be taken to free a spare node of HOLDER. A department has none. */
static bool is_on_spare_node(struct sch_ledger *ledger, const struct sch_quota_holder *holder,
			     const struct sch_quota_load *load)
{
	if (!ledger->counts_nodes || holder != sch__load_holder(load) || !holder->guarantees)
		return false;
	if (load->pinned || !sch__has_spare_node(ledger, load, true))
		return false;
	bool may_be_moved = has_borrowed(ledger, load) ||
			    sch__blocks_too_much(ledger, holder, load->job->run->alloc->node->gpus);

	return may_be_moved && sch__has_spare_node(ledger, load, false);
}

/* It is enough that HOLDER has borrowed one of the TRES. */
static bool has_to_give_back(struct sch_ledger *ledger, const struct sch_quota_holder *holder,
			     const struct sch_quota_load *victim)
{
	const struct sch_ledger_entry *entry = sch__ledger_at(ledger, holder);

	if (!(holder->names & victim->uses))
		return true;
	if (!ledger->counts_nodes)
		return sch__released_may_take(ledger, holder, victim);
	for (uint32_t t = 0; t < ledger->tree->tres_count; t++)
		if (sch__has_tres(holder->names & victim->uses, t) && entry[t].staying > entry[t].quota)
			return true;
	return is_on_spare_node(ledger, holder, victim);
}

static bool may_take_uncounted(struct sch_ledger *ledger, const struct sch_quota_holder *taker,
			       const struct sch_quota_load *victim)
{
	const struct sch_quota_holder *holder = victim->home;

	if (sch__uncounted_is_borrowing(ledger, taker, victim))
		return true;
	if (!holder || sch__holder_is_below(holder, taker))
		return false;
	for (; holder->guarantees && !sch__holder_is_below(taker, holder); holder = holder->parent)
		if (!is_on_spare_node(ledger, holder, victim))
			return false;
	return victim->home->guarantees;
}

static bool may_take(struct sch_ledger *ledger, const struct sch_quota_holder *taker,
		     const struct sch_quota_load *victim)
{
	if (!victim->leaf)
		return may_take_uncounted(ledger, taker, victim);
	if (victim->pinned)
		return false;
	if (victim->leaf == taker)
		return has_to_give_back(ledger, taker, victim);
	if (sch__holder_is_below(victim->leaf, taker))
		return false;
	for (const struct sch_quota_holder *holder = victim->leaf;
	     holder->guarantees && !sch__holder_is_below(taker, holder); holder = holder->parent)
		if (!has_to_give_back(ledger, holder, victim))
			return false;
	return true;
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
		if (sch__released_could_cover(ledger, &option[i].load))
			return false;
	return true;
}

/* If so, VICTIM counts as gone from then on. */
static bool reclaim_still_holds(struct sch_ledger *ledger, const struct sch_job *victim)
{
	const struct sch_assoc *account =
	    sch__assoc_at(ledger->st, sch__text(victim->run->reclaim.account), NULL, NULL);
	const struct sch_quota_holder *taker = sch__account_leaf(ledger->tree, account);
	struct sch_quota_load load;

	sch__running_load(ledger, victim, &load);
	if (!load.leaf)
		sch__uncounted_load(ledger, victim, &load);
	if (!victim->run->reclaim.beyond_borrowed &&
	    (!may_take(ledger, taker, &load) || has_lost_its_quota(ledger, victim)))
		return false;
	sch__ledger_hand_over(ledger, &load, taker, 1);
	sch__leave_nodes(ledger, &load);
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
