/* sched/backfill/reclaim.c: see reclaim.h. */
#include "sched/backfill/reclaim.h"

#include "sched/job/preempt.h"
#include "sched/policy/account_apply.h"
#include "sched/policy/borrowing.h"
#include "sched/state/het_lookup.h"
#include "sched/state/queue.h"

/* A rank is the sum of these and of the depth of the holder that covers the job. */
enum { RANK_OUTSIDER = 2 * SCH_TREE_DEPTH_MAX, RANK_STRADDLER = 2 * RANK_OUTSIDER };
enum { COVERS_PER_STEP = 8 };

struct sch_reclaim_list {
	struct sch_reclaim_list *next;
	struct sch_entitlement right;
	struct sch_victim_list list;
};

/* ---- candidates ---- */

static bool is_strictly_above(const struct sch_quota_holder *top, const struct sch_quota_holder *holder)
{
	return sch__holder_is_below(holder->parent, top);
}

static bool yields(const struct sch_cover *cover, const struct sch_entitlement *right)
{
	const struct sch_holding *holding = cover->holding;

	if (right->displaces &&
	    (holding->load.leaf != right->holder || holding->job->start_usec >= right->since_usec))
		return false;
	return !cover->by || is_strictly_above(cover->by, right->holder);
}

/* Whether the holder that the job straddles would be below its quota without it, even if all its other jobs stayed. */
static bool is_needed_for_quota(const struct sch_ledger *ledger, const struct sch_cover *cover)
{
	const struct sch_ledger_entry *entry = sch__ledger_at(ledger, cover->straddles);
	const struct sch_quota_load *load = &cover->holding->load;

	for (uint32_t t = 0; t < ledger->tree->tres_count; t++)
		if (sch__has_tres(cover->straddles->names & load->uses, t) &&
		    cover->straddles->item[t].used - load->amount[t] < entry[t].quota)
			return true;
	return false;
}

static uint32_t rank_of(const struct sch_ledger *ledger, const struct sch_cover *cover,
			const struct sch_entitlement *right)
{
	uint32_t rank = cover->by ? cover->by->depth : 0;

	if (right->exceeded && !sch__holder_is_below(cover->holding->load.leaf, right->exceeded))
		rank += RANK_OUTSIDER;
	if (cover->straddles && !sch__holder_is_below(right->holder, cover->straddles))
		rank += is_needed_for_quota(ledger, cover) ? 2 * RANK_STRADDLER : RANK_STRADDLER;
	return rank;
}

/* Fills in X for the job of COVER, if that is the first of its components to yield. A heterogeneous job goes as a whole.
 * Returns the number of their nodes; 0 if the job is no candidate. */
static uint32_t describe(struct sch_cycle *c, const struct sch_cover *cover,
			 const struct sch_entitlement *right, struct sch_victim *x)
{
	const struct sch_job *job = cover->holding->job;
	int64_t last_end = 0;
	uint32_t nodes = 0;

	for (uint32_t k = 0; k < sch__het_size(job); k++) {
		struct sch_job *component = sch__het_part(c->st, job, k);

		if (!component || !sch__lives(component))
			continue;
		const struct sch_cover *its = component == job ? cover : sch__cover_of(c->ledger, component);
		struct sch_reclaim_terms terms = sch__reclaim_terms(c->st, component);
		uint32_t rank = 0;

		if (!sch__may_be_preempted(component) || (its && k < job->het_offset && yields(its, right)))
			return 0;
		if (its)
			rank = yields(its, right) ? rank_of(c->ledger, its, right) : 2 * RANK_STRADDLER;
		if (its && its->straddles && !sch__holder_is_below(right->holder, its->straddles))
			x->straddles = its->straddles;
		if (!x->job)
			x->job = component;
		x->rank = rank > x->rank ? rank : x->rank;
		if (terms.grace_usec > x->grace_usec)
			x->grace_usec = terms.grace_usec;
		if (terms.not_before_usec > c->now_usec && terms.not_before_usec > x->not_before_usec)
			x->not_before_usec = terms.not_before_usec;
		if (sch__line_end_usec(component) > last_end)
			last_end = sch__line_end_usec(component);
		nodes += component->run->alloc_count;
	}
	x->gone_usec = (x->not_before_usec ? x->not_before_usec : c->now_usec) + x->grace_usec;
	if (x->gone_usec > last_end)
		x->gone_usec = last_end;
	return nodes;
}

static void find_candidates(struct sch_cycle *c, const struct sch_entitlement *right,
			    struct sch_victim_list *list)
{
	uint32_t count, yielding = 0;
	const struct sch_cover *cover = sch__covers(c->ledger, &count);

	for (uint32_t i = 0; i < count; i++)
		if (yields(&cover[i], right))
			yielding++;
	list->v = mu_arena_reserve(c->arena, (yielding + 1) * sizeof(list->v[0]));
	for (uint32_t i = 0; i < count; i++) {
		struct sch_victim x = {.how = SCH_PREEMPT_REQUEUE, .reclaims = true};
		uint32_t nodes = yields(&cover[i], right) ? describe(c, &cover[i], right, &x) : 0;

		if (nodes)
			sch__victim_list_add(c, list, &x, nodes);
	}
	sch__victim_list_finish(c, list);
	c->steps += count / COVERS_PER_STEP;
}

/* Most accounts may take the same jobs: all that no quota covers. */
static struct sch_entitlement common_right(const struct sch_cycle *c, const struct sch_entitlement *right)
{
	if (right->displaces || right->holder->depth > 1)
		return *right;
	return (struct sch_entitlement){.holder = c->ledger->tree->holder[0]->rest};
}

struct sch_victim_list *sch__reclaim_list(struct sch_cycle *c, const struct sch_entitlement *right)
{
	struct sch_entitlement key = common_right(c, right);
	struct sch_reclaim_list *known = c->reclaim_lists;

	while (known &&
	       (known->right.holder != key.holder || known->right.exceeded != key.exceeded ||
		known->right.displaces != key.displaces || known->right.since_usec != key.since_usec))
		known = known->next;
	if (known)
		return &known->list;
	known = mu_arena_alloc(c->arena, sizeof(*known));
	known->next = c->reclaim_lists;
	known->right = key;
	c->reclaim_lists = known;
	find_candidates(c, &key, &known->list);
	return &known->list;
}

static bool takes_below_quota(struct sch_cycle *c, const struct sch_quota_holder *holder,
			      struct sch_victim *const *victims, uint32_t count)
{
	const struct sch_ledger_entry *entry = sch__ledger_at(c->ledger, holder);
	int64_t lost[SCH_TRES_MAX] = {0};

	c->steps += count / COVERS_PER_STEP;
	for (uint32_t i = 0; i < count; i++) {
		const struct sch_holding *holding = sch__quota_holding(c->ledger->tree, victims[i]->job);

		if (!holding || !sch__holder_is_below(holding->load.leaf, holder))
			continue;
		for (uint32_t t = 0; t < c->ledger->tree->tres_count; t++)
			lost[t] += holding->load.amount[t];
	}
	for (uint32_t t = 0; t < c->ledger->tree->tres_count; t++)
		if (sch__has_tres(holder->names, t) && lost[t] &&
		    holder->item[t].used - lost[t] < entry[t].quota)
			return true;
	return false;
}

bool sch__leaves_account_short(struct sch_cycle *c, struct sch_victim *const *victims, uint32_t count)
{
	/* While the job that straddles a quota stays, the quota is full. */
	for (uint32_t i = 0; i < count; i++)
		if (victims[i]->straddles && takes_below_quota(c, victims[i]->straddles, victims, count))
			return true;
	return false;
}

/* Whether a job that this slice has started will be a candidate in the next one, as far as the ledger can tell. */
static bool starts_as_borrower(struct sch_cycle *c, const struct sch_begun *begun)
{
	struct sch_quota_load load;
	struct sch_quota_question question = {begun->job, &load, .is_additional = true};

	c->steps++;
	sch__ledger_estimate(c->ledger, begun->job, begun->part, &load);
	memset(load.amount, 0, sizeof load.amount); /* The start is charged already. */
	return load.leaf && !load.pinned && !sch__rare(begun->job)->resv_want &&
	       !sch__ledger_entitlement(c->ledger, &question).holder;
}

struct sch_moved_end *sch__assume_reclaim(struct sch_cycle *c, const struct sch_victim_list *list,
					  const struct mu_bits *nodes)
{
	struct sch_moved_end *moved = NULL;

	for (const struct sch_victim *v = list->v; v < list->v + list->count; v++) {
		/* A time that moved with the clock would change the plan in every cycle. */
		int64_t gone = v->not_before_usec ? v->gone_usec : c->now_usec;

		for (const struct sch_held *held = v->held; held < v->held + v->held_count; held++)
			if (mu_bits_test(nodes, held->alloc->node->rank))
				moved = sch__assume_end(c->line, held->alloc->node, held->job, gone, moved);
	}
	for (size_t i = 0; i < c->begun.count; i++) {
		const struct sch_begun *begun = c->begun.v[i];

		if (mu_bits_test(nodes, begun->node->rank) && starts_as_borrower(c, begun))
			moved = sch__assume_end(c->line, begun->node, begun->job, c->now_usec, moved);
	}
	c->steps += (list->count + c->begun.count) / COVERS_PER_STEP;
	if (moved)
		sch__line_forget(c->line);
	return moved;
}

/* ---- reclaiming an amount ---- */

void sch__victim_holdings(struct sch_cycle *c, const struct sch_job *victim, struct sch_list *ret)
{
	for (uint32_t k = 0; k < sch__het_size(victim); k++) {
		const struct sch_job *component = sch__het_part(c->st, victim, k);
		const struct sch_holding *holding =
		    component ? sch__quota_holding(c->ledger->tree, component) : NULL;

		if (holding)
			sch__list_add(c, ret, (void *)holding);
	}
}

void sch__leaving_holdings(struct sch_cycle *c, struct sch_list *ret)
{
	struct mu_map_walk walk;
	uint64_t id = 0;

	mu_map_walk_from_u64(&walk, &c->ledger->tree->leaving, 0);
	for (struct sch_holding *holding; (holding = mu_map_walk_next_u64(&walk, &id));)
		sch__list_add(c, ret, holding);
	for (size_t i = 0; i < c->preemptions.count; i++)
		sch__victim_holdings(c, sch__job(c->st, ((const Mu__Preempt *)c->preemptions.v[i])->job),
				     ret);
	c->steps += ret->count / COVERS_PER_STEP;
}

static int64_t part_of(const struct sch_holding *holding, const struct sch_excess *excess)
{
	if (!holding || (excess->top && !sch__assoc_is_below(holding->assoc, excess->top)))
		return 0;
	return holding->load.amount[excess->t];
}

static int64_t relief_by(struct sch_cycle *c, const struct sch_victim *v, const struct sch_excess *excess)
{
	int64_t sum = 0;

	c->steps++;
	for (uint32_t k = 0; k < sch__het_size(v->job); k++) {
		const struct sch_job *component = sch__het_part(c->st, v->job, k);

		if (component)
			sum += part_of(sch__quota_holding(c->ledger->tree, component), excess);
	}
	return sum;
}

/* Adds the youngest candidates to CHOSEN until LEFT is gone, and then spares each of those that is not needed. */
static bool choose_more(struct sch_cycle *c, struct sch_victim_list *list, const struct sch_excess *excess,
			int64_t left, struct sch_list *chosen)
{
	struct sch_victim **sorted = sch__victims_sorted(c, list, SCH_BY_AGE);
	uint32_t trial = ++list->trials;
	size_t first = chosen->count;

	for (size_t i = 0; i < first; i++) {
		((struct sch_victim *)chosen->v[i])->wanted_in = trial;
		left -= relief_by(c, chosen->v[i], excess);
	}
	for (uint32_t i = 0; i < list->count && left > 0; i++) {
		struct sch_victim *v = sorted[i];
		bool is_taken = v->wanted_in == trial || mu_map_get_u64(&c->preempted, v->job->id);
		int64_t relief = is_taken ? 0 : relief_by(c, v, excess);

		if (relief)
			sch__list_add(c, chosen, v);
		left -= relief;
	}
	for (size_t i = chosen->count; left <= 0 && i-- > first;) {
		int64_t relief = relief_by(c, chosen->v[i], excess);

		if (left + relief > 0)
			continue;
		left += relief;
		chosen->v[i] = chosen->v[--chosen->count];
	}
	return left <= 0;
}

bool sch__choose_for_excess(struct sch_cycle *c, struct sch_victim_list *list,
			    const struct sch_excess *excess, size_t count, struct sch_list *ret)
{
	struct sch_list leaving = {0};

	sch__leaving_holdings(c, &leaving);
	for (size_t i = 0; i < count; i++) {
		int64_t left = excess[i].amount;

		for (size_t k = 0; k < leaving.count; k++)
			left -= part_of(leaving.v[k], &excess[i]);
		if (left > 0 && !choose_more(c, list, &excess[i], left, ret))
			return false;
	}
	return true;
}
