/* sched/backfill/own_nodes.c: see own_nodes.h. */
#include "sched/backfill/own_nodes.h"

#include "sched/policy/borrowing.h"
#include "sched/policy/node_use.h"
#include "sched/policy/uncounted_jobs.h"

enum { BYTES_PER_MARK = 5 };

struct sch_own_nodes {
	bool is_counted; /* until then, it has only the starts and claims */
	struct sch_occupancy occupancy;
	struct mu_bits *by_owner; /* by holder; all in the arena */
	uint32_t *owner;  /* by holder: 1 + the index under which it has its nodes; 0: not known yet */
	uint32_t *owners; /* by rank: their number */
	struct mu_bits owned, contested; /* by one or more; by two or more */
};

static struct mu_bits new_nodes(const struct sch_cycle *c)
{
	uint32_t words = c->st->node_count / 64 + 1;

	return (struct mu_bits){mu_arena_alloc(c->arena, words * sizeof(uint64_t)), words};
}

static struct sch_own_nodes *own_nodes(struct sch_cycle *c)
{
	uint32_t holders = c->ledger->tree->holder_count;

	if (c->own_nodes)
		return c->own_nodes;
	struct sch_own_nodes own = {.by_owner = mu_arena_alloc(c->arena, holders * sizeof(*own.by_owner)),
				    .owner = mu_arena_alloc(c->arena, holders * sizeof(*own.owner)),
				    .owners =
					mu_arena_alloc(c->arena, c->st->node_count * sizeof(*own.owners)),
				    .owned = new_nodes(c),
				    .contested = new_nodes(c)};

	c->own_nodes = mu_arena_dup(c->arena, &own, sizeof own);
	return c->own_nodes;
}

static bool is_whole_nodes(const struct sch_ledger *ledger, const struct sch_quota_holder *holder)
{
	struct mu_map_walk walk;
	uint64_t key = 0;

	mu_map_walk_from_u64(&walk, &ledger->st->classes, 0);
	for (const struct sch_class *class; (class = mu_map_walk_next_u64(&walk, &key));)
		for (uint32_t t = 0; t < ledger->tree->tres_count; t++) {
			int64_t amount = sch__node_amount(ledger, class->sample, t);
			int64_t quota = sch__ledger_at(ledger, holder)[t].quota;

			if (sch__has_tres(holder->names, t) && amount && quota && quota % amount == 0)
				return true;
		}
	return false;
}

/* The other quotas count under the root. */
static uint32_t owner_of(struct sch_cycle *c, const struct sch_quota_holder *holder)
{
	struct sch_own_nodes *own = own_nodes(c);

	if (!own->owner[holder->index]) {
		uint32_t owner = is_whole_nodes(c->ledger, holder) ? holder->index : 0;

		own->owner[holder->index] = 1 + owner;
		if (!own->by_owner[owner].word)
			own->by_owner[owner] = new_nodes(c);
	}
	return own->owner[holder->index] - 1;
}

bool sch__owns_whole_nodes(struct sch_cycle *c, const struct sch_quota_holder *holder)
{
	return owner_of(c, holder) == holder->index;
}

static void set_member(struct mu_bits *nodes, uint32_t rank, bool is_in)
{
	if (is_in)
		mu_bits_set(nodes, rank);
	else
		mu_bits_clear(nodes, rank);
}

static void add_node(struct sch_cycle *c, uint32_t owner, const struct sch_node *n, int sign)
{
	struct sch_own_nodes *own = own_nodes(c);
	int change = sch__occupy(c->ledger, &own->occupancy, owner, n, sign);

	if (!change)
		return;
	own->owners[n->rank] += (uint32_t)change;
	set_member(&own->by_owner[owner], n->rank, change > 0);
	set_member(&own->owned, n->rank, own->owners[n->rank] > 0);
	set_member(&own->contested, n->rank, own->owners[n->rank] > 1);
}

void sch__own_nodes_add(struct sch_cycle *c, const struct sch_quota_holder *holder,
			const struct sch_pick *pick, uint32_t count, int sign)
{
	for (uint32_t i = 0; i < count; i++)
		add_node(c, owner_of(c, holder), pick[i].node, sign);
}

static void add_if_protected(struct sch_cycle *c, const struct sch_job *job,
			     const struct sch_quota_load *load)
{
	const struct sch_quota_holder *holder = sch__load_holder(load);
	bool is_protected = load->pinned || (holder->guarantees && !sch__has_borrowed(c->ledger, job, load));

	for (uint32_t i = 0; is_protected && !job->run->idle_gpus.warning_over && i < job->run->alloc_count;
	     i++)
		if (job->run->alloc[i].node)
			add_node(c, owner_of(c, holder), job->run->alloc[i].node, 1);
}

static const struct sch_own_nodes *counted(struct sch_cycle *c)
{
	struct sch_own_nodes *own = own_nodes(c);
	struct mu_map_walk walk;
	struct sch_quota_load load;
	uint64_t key = 0;

	if (own->is_counted)
		return own;
	own->is_counted = true;
	c->steps += c->ledger->tree->by_start.count;
	c->setup += c->ledger->tree->by_start.count;
	mu_map_walk_from_u64(&walk, &c->ledger->tree->by_start, 0);
	for (const struct sch_holding *holding; (holding = mu_map_walk_next_u64(&walk, &key));)
		if (!holding->leaving)
			add_if_protected(c, holding->job, &holding->load);
	mu_map_walk_from_u64(&walk, &c->st->running, 0);
	for (const struct sch_job *job; (job = mu_map_walk_next_u64(&walk, &key));)
		if (!job->run->holding && sch__stays_uncounted(c->ledger, job, &load) && !load.gpu_parts)
			add_if_protected(c, job, &load);
	return own;
}

/* A job that was reclaimed starts afresh, so that no two accounts move each other's jobs for ever. */
static bool inherits_mark(const struct sch_job *job, const struct sch_quota_holder *leaf)
{
	return leaf->marked && !(job->run && job->run->recovery.reclaims);
}

bool sch__protects(const struct sch_cycle *c, const struct sch_job *job,
		   const struct sch_job_standing *standing)
{
	if (!standing->holder || !c->ledger->counts_nodes)
		return false;
	if (sch__refuses_to_borrow(c->st, job))
		return true;
	return standing->kind == SCH_WITHIN_OWN_QUOTA && !inherits_mark(job, standing->holder);
}

bool sch__would_be_protected(struct sch_cycle *c, const struct sch_job *job,
			     const struct sch_quota_load *load)
{
	if (!load->leaf)
		return false;
	struct sch_job_standing standing = sch__ledger_standing(c->ledger, load);

	return sch__protects(c, job, &standing);
}

enum sch_spread sch__spread_of(struct sch_cycle *c, const struct sch_quota_holder *holder,
			       const struct sch_pick *pick, uint32_t count)
{
	const struct sch_own_nodes *own = counted(c);
	const struct mu_bits *mine = &own->by_owner[owner_of(c, holder)];
	enum sch_spread spread = SCH_ON_OWN_NODES;

	for (uint32_t i = 0; i < count; i++) {
		if (mu_bits_test(mine, pick[i].node->rank))
			continue;
		if (mu_bits_test(&own->owned, pick[i].node->rank))
			return SCH_ON_ANY_NODES;
		spread = SCH_ON_UNOWNED_NODES;
	}
	return spread;
}

bool sch__spread_nodes(struct sch_cycle *c, const struct sch_quota_holder *holder, enum sch_spread spread,
		       struct mu_bits *ret)
{
	const struct sch_own_nodes *own = counted(c);
	const struct mu_bits *mine = &own->by_owner[owner_of(c, holder)];

	mu_bits_copy(ret, &c->st->usable);
	if (spread == SCH_ON_OWN_NODES) {
		mu_bits_and(ret, mine);
		return mu_bits_count(ret) > 0;
	}
	mu_bits_andnot(ret, &own->owned);
	bool has_unowned = mu_bits_count(ret) > 0;

	mu_bits_or(ret, mine);
	return has_unowned && mu_bits_count(&own->owned) > mu_bits_count(mine);
}

static bool own_nodes_fill_quota(struct sch_cycle *c, const struct sch_quota_holder *holder)
{
	const struct mu_bits *mine = &counted(c)->by_owner[owner_of(c, holder)];

	for (uint32_t t = 0; t < c->ledger->tree->tres_count; t++) {
		int64_t sum = 0;

		for (uint32_t r = mu_bits_next(mine, 0); r != UINT32_MAX; r = mu_bits_next(mine, r + 1))
			sum += sch__node_amount(c->ledger, c->st->by_rank[r], t);
		if (sch__has_tres(holder->names, t) && sum >= sch__ledger_at(c->ledger, holder)[t].quota)
			return true;
	}
	return false;
}

bool sch__may_add_idle_nodes(struct sch_cycle *c, const struct sch_quota_holder *holder,
			     const struct sch_pick *pick, uint32_t count)
{
	for (uint32_t i = 0; i < count; i++)
		if (sch__overlay_see(&c->overlay, pick[i].node)->jobs)
			return false;
	return !own_nodes_fill_quota(c, holder);
}

/* ---- marks ---- */

/* USED is a table of the ledger. */
static bool is_above(const struct sch_ledger *ledger, int64_t *used, const struct sch_quota_holder *holder)
{
	for (uint32_t t = 0; holder->guarantees && t < ledger->tree->tres_count; t++)
		if (sch__has_tres(holder->names, t) &&
		    holder->item[t].used + sch__ledger_row(ledger, used, holder)[t] >
			sch__ledger_at(ledger, holder)[t].quota)
			return true;
	return false;
}

static void mark_running_jobs(struct sch_cycle *c, const struct sch_quota_holder *holder)
{
	struct mu_map_walk walk;
	uint64_t end = 0;

	mu_map_walk_from_u64(&walk, &holder->by_end, 0);
	for (const struct sch_holding *holding;
	     !sch__cycle_is_full(c) && (holding = mu_map_walk_next_u64(&walk, &end));)
		if (!holding->load.pinned && !holding->job->run->above_quota)
			sch__decision_add(c, &c->decision.borrowers, holding->job, BYTES_PER_MARK, 1);
}

void sch__mark_borrowers(struct sch_cycle *c)
{
	const struct sch_ledger *ledger = c->ledger;

	if (!ledger || !ledger->counts_nodes)
		return;
	int64_t *started = sch__ledger_table(ledger);

	for (size_t i = 0; i < c->charges.count; i++) {
		const struct sch_charge *charge = c->charges.v[i];

		for (uint32_t t = 0; charge->start && charge->load.leaf && t < ledger->tree->tres_count; t++)
			sch__ledger_row(ledger, started, charge->load.leaf)[t] += charge->load.amount[t];
	}
	for (size_t i = 0; i < c->charges.count; i++) {
		const struct sch_charge *charge = c->charges.v[i];
		const struct sch_quota_holder *leaf = charge->load.leaf;

		if (charge->start && leaf && !charge->load.pinned)
			SCH_SET(charge->start, above_quota,
				is_above(ledger, started, leaf) || inherits_mark(charge->job, leaf));
	}
	for (uint32_t i = 0; i < ledger->tree->holder_count; i++)
		if (ledger->tree->holder[i]->unmarked && is_above(ledger, started, ledger->tree->holder[i]))
			mark_running_jobs(c, ledger->tree->holder[i]);
}
