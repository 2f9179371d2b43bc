/* sched/policy/borrowing.c: see borrowing.h. */
#include "sched/policy/borrowing.h"

#include "proto/base/map_walk.h"
#include "sched/policy/subset_sum.h"
#include "sched/state/het_lookup.h"

struct sch_coverage {
	struct sch_cover *cover; /* NULL until it is needed */
	uint32_t count;
	int64_t *lent; /* by holder and TRES; likewise */
};

static struct sch_coverage *coverage_of(struct sch_ledger *ledger)
{
	if (!ledger->coverage)
		ledger->coverage = mu_arena_alloc(ledger->arena, sizeof(*ledger->coverage));
	return ledger->coverage;
}

static int64_t *new_table(const struct sch_ledger *ledger)
{
	return mu_arena_alloc(ledger->arena, (size_t)ledger->tree->holder_count * ledger->tree->tres_count *
						 sizeof(int64_t));
}

static int64_t *row_of(const struct sch_ledger *ledger, int64_t *table, const struct sch_quota_holder *holder)
{
	return table + (size_t)holder->index * ledger->tree->tres_count;
}

/* ---- jobs ---- */

struct filling {
	const struct sch_ledger *ledger;
	int64_t *left;		       /* of each quota */
	struct sch_cover **first_miss; /* by holder */
	struct sch_cover **order;      /* the jobs that a quota may cover, the first to be covered first */
	uint32_t count;
	int64_t *amount; /* scratch, like the next */
	bool *chosen;
};

/* The jobs from a holder down that no quota further down covers, in the order of the filling. */
struct candidates {
	struct sch_cover **v;
	uint32_t count;
};

/* What a holder does not lend is not left for the others under the holders above it. */
static void open_quotas(struct filling *f)
{
	const struct sch_quota_tree *tree = f->ledger->tree;

	for (uint32_t i = 0; i < tree->holder_count; i++)
		for (uint32_t t = 0; t < tree->tres_count; t++) {
			const struct sch_ledger_entry *entry = &sch__ledger_at(f->ledger, tree->holder[i])[t];

			row_of(f->ledger, f->left, tree->holder[i])[t] = entry->quota - entry->kept_below;
		}
}

static void cover_at(struct filling *f, struct sch_cover *cover, const struct sch_quota_holder *holder)
{
	cover->by = holder;
	for (; holder; holder = holder->parent)
		for (uint32_t t = 0; t < f->ledger->tree->tres_count; t++)
			row_of(f->ledger, f->left, holder)[t] -= cover->holding->load.amount[t];
}

/* Whether HOLDER has the amounts of LOAD left; with ANY, whether it has anything left of each. */
static bool has_left(const struct filling *f, const struct sch_quota_holder *holder,
		     const struct sch_quota_load *load, bool any)
{
	const int64_t *left = row_of(f->ledger, f->left, holder);

	for (uint32_t t = 0; t < f->ledger->tree->tres_count; t++)
		if (sch__has_tres(holder->names & load->uses, t) && left[t] < (any ? 1 : load->amount[t]))
			return false;
	return true;
}

static void uncover(struct filling *f, struct sch_cover *cover)
{
	for (const struct sch_quota_holder *holder = cover->by; holder; holder = holder->parent)
		for (uint32_t t = 0; t < f->ledger->tree->tres_count; t++)
			row_of(f->ledger, f->left, holder)[t] += cover->holding->load.amount[t];
	cover->by = NULL;
}

/* Covers each job that still fits. Returns the first that does not, or NULL. */
static struct sch_cover *cover_in_order(struct filling *f, const struct sch_quota_holder *holder,
					const struct candidates *jobs)
{
	struct sch_cover *miss = NULL;

	for (uint32_t i = 0; i < jobs->count; i++) {
		struct sch_cover *cover = jobs->v[i];

		if (cover->by)
			continue;
		if (has_left(f, holder, &cover->holding->load, false))
			cover_at(f, cover, holder);
		else if (!miss)
			miss = cover;
	}
	return miss;
}

/* Covers MISS in place of smaller jobs, if that uses up exactly what HOLDER has of the TRES at index T. */
static bool exchange(struct filling *f, const struct sch_quota_holder *holder, uint32_t t,
		     const struct candidates *jobs, struct sch_cover *miss)
{
	const struct sch_quota_load *load = &miss->holding->load;
	int64_t left = row_of(f->ledger, f->left, holder)[t], to_keep = left - load->amount[t];

	if (left <= 0 || to_keep >= 0)
		return false;
	for (uint32_t i = 0; i < jobs->count; i++) {
		f->amount[i] = jobs->v[i]->by ? jobs->v[i]->holding->load.amount[t] : 0;
		to_keep += f->amount[i];
	}
	if (to_keep < 0 ||
	    !sch__subset_with_sum(f->amount, jobs->count, to_keep, f->ledger->arena, f->chosen))
		return false;
	for (uint32_t i = 0; i < jobs->count; i++)
		if (f->amount[i] && !f->chosen[i])
			uncover(f, jobs->v[i]);
	bool fits = has_left(f, holder, load, false);

	if (fits)
		cover_at(f, miss, holder);
	for (uint32_t i = 0; !fits && i < jobs->count; i++)
		if (f->amount[i] && !f->chosen[i])
			cover_at(f, jobs->v[i], holder);
	return fits;
}

static void fill_holder(struct filling *f, const struct sch_quota_holder *holder,
			const struct candidates *jobs)
{
	struct sch_cover *miss = cover_in_order(f, holder, jobs);

	for (uint32_t t = 0; miss && t < f->ledger->tree->tres_count; t++)
		if (sch__has_tres(holder->names, t) && exchange(f, holder, t, jobs, miss)) {
			cover_in_order(f, holder, jobs); /* The exchange may have freed other TRES. */
			return;
		}
	f->first_miss[holder->index] = miss;
}

/* The holder at DEPTH whose quota may cover the job; NULL if there is none, or if the job is covered. */
static const struct sch_quota_holder *holder_at(const struct sch_cover *cover, uint32_t depth)
{
	const struct sch_quota_load *load = &cover->holding->load;
	const struct sch_quota_holder *holder = load->leaf;

	while (holder->depth > depth)
		holder = holder->parent;
	bool may_cover = holder->depth == depth && holder->guarantees && (holder->names & load->uses);

	return may_cover && !cover->by ? holder : NULL;
}

static void fill_depth(struct filling *f, uint32_t depth)
{
	const struct sch_quota_tree *tree = f->ledger->tree;
	struct candidates *jobs = mu_arena_alloc(f->ledger->arena, tree->holder_count * sizeof(*jobs));
	struct sch_cover **space = mu_arena_reserve(f->ledger->arena, (f->count + 1) * sizeof(void *));

	for (uint32_t i = 0; i < f->count; i++) {
		const struct sch_quota_holder *holder = holder_at(f->order[i], depth);

		if (holder)
			jobs[holder->index].count++;
	}
	for (uint32_t i = 0; i < tree->holder_count; i++) {
		jobs[i].v = space;
		space += jobs[i].count;
		jobs[i].count = 0;
	}
	for (uint32_t i = 0; i < f->count; i++) {
		const struct sch_quota_holder *holder = holder_at(f->order[i], depth);

		if (holder)
			jobs[holder->index].v[jobs[holder->index].count++] = f->order[i];
	}
	for (uint32_t i = 0; i < tree->holder_count; i++)
		if (jobs[i].count)
			fill_holder(f, tree->holder[i], &jobs[i]);
}

/* The victims that still wait for their signal come last. Those that have had it are left out. */
static void put_in_order(struct filling *f, struct sch_cover *cover, uint32_t count)
{
	for (uint32_t i = 0; i < count; i++)
		if (!cover[i].holding->leaving || !cover[i].holding->job->run->reclaim.account)
			f->order[f->count++] = &cover[i];
	for (uint32_t i = 0; i < count; i++)
		if (cover[i].holding->leaving && cover[i].holding->job->run->reclaim.due_usec)
			f->order[f->count++] = &cover[i];
}

static void fill(const struct sch_ledger *ledger, struct sch_cover *cover, uint32_t count)
{
	const struct sch_quota_tree *tree = ledger->tree;
	struct filling f = {.ledger = ledger,
			    .left = new_table(ledger),
			    .first_miss = mu_arena_alloc(ledger->arena, tree->holder_count * sizeof(void *)),
			    .order = mu_arena_reserve(ledger->arena, (count + 1) * sizeof(void *)),
			    .amount = mu_arena_reserve(ledger->arena, (count + 1) * sizeof(int64_t)),
			    .chosen = mu_arena_reserve(ledger->arena, (count + 1) * sizeof(bool))};
	uint32_t deepest = 0;

	open_quotas(&f);
	put_in_order(&f, cover, count);
	for (uint32_t i = 0; i < count; i++) {
		const struct sch_quota_load *load = &cover[i].holding->load;

		if (load->pinned)
			cover_at(&f, &cover[i], load->leaf);
		if (load->leaf->depth > deepest)
			deepest = load->leaf->depth;
	}
	for (uint32_t depth = deepest; depth > 0; depth--)
		fill_depth(&f, depth);
	for (uint32_t i = 0; i < tree->holder_count; i++) {
		struct sch_cover *miss = f.first_miss[i];

		if (miss && has_left(&f, tree->holder[i], &miss->holding->load, true))
			miss->straddles = tree->holder[i];
	}
}

const struct sch_cover *sch__covers(struct sch_ledger *ledger, uint32_t *ret_count)
{
	const struct sch_quota_tree *tree = ledger->tree;
	struct sch_coverage *coverage = coverage_of(ledger);
	struct mu_map_walk walk;
	uint64_t start = 0;

	if (!coverage->cover) {
		coverage->cover =
		    mu_arena_alloc(ledger->arena, (tree->by_start.count + 1) * sizeof(*coverage->cover));
		mu_map_walk_from_u64(&walk, &tree->by_start, 0);
		for (const struct sch_holding *holding; (holding = mu_map_walk_next_u64(&walk, &start));)
			coverage->cover[coverage->count++].holding = holding;
		fill(ledger, coverage->cover, coverage->count);
	}
	*ret_count = coverage->count;
	return coverage->cover;
}

const struct sch_cover *sch__cover_of(struct sch_ledger *ledger, const struct sch_job *job)
{
	uint32_t low = 0, high;
	const struct sch_cover *cover = sch__covers(ledger, &high);

	while (low < high) {
		uint32_t middle = low + (high - low) / 2;
		const struct sch_job *other = cover[middle].holding->job;

		if (other == job)
			return &cover[middle];
		if (other->start_usec != job->start_usec ? other->start_usec < job->start_usec
							 : other->id < job->id)
			low = middle + 1;
		else
			high = middle;
	}
	return NULL;
}

bool sch__is_borrowing(struct sch_ledger *ledger, const struct sch_job *job)
{
	for (uint32_t k = 0; ledger && k < sch__het_size(job); k++) {
		const struct sch_job *component = sch__het_part(ledger->st, job, k);
		const struct sch_cover *cover = component ? sch__cover_of(ledger, component) : NULL;

		if (cover && cover->by != cover->holding->load.leaf)
			return true;
	}
	return false;
}

bool sch__yields_to(struct sch_ledger *ledger, const struct sch_job *job, const struct sch_assoc *account)
{
	const struct sch_quota_holder *home = sch__quota_home(ledger->tree, account);

	for (uint32_t k = 0; k < sch__het_size(job); k++) {
		const struct sch_job *component = sch__het_part(ledger->st, job, k);
		const struct sch_cover *cover = component ? sch__cover_of(ledger, component) : NULL;

		if (cover && (!cover->by || sch__holder_is_below(home->parent, cover->by)))
			return true;
	}
	return false;
}

/* ---- accounts ---- */

static int64_t at_least_0(int64_t value)
{
	return value > 0 ? value : 0;
}

static int64_t borrowed(const struct sch_ledger_entry *entry)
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

		row_of(ledger, wanted, holder->parent)[t] += borrowed(entry);
		if (holder->guarantees)
			row_of(ledger, offered, holder->parent)[t] += lendable(entry);
		else /* What nobody owns is used first. */
			row_of(ledger, wanted, holder->parent)[t] -= lendable(entry);
	}
	for (uint32_t i = 1; i < tree->holder_count; i++) {
		const struct sch_quota_holder *holder = tree->holder[i], *parent = holder->parent;
		int64_t own = lendable(&sch__ledger_at(ledger, holder)[t]);
		int64_t all = row_of(ledger, offered, parent)[t];
		int64_t taken =
		    at_least_0(row_of(ledger, wanted, parent)[t] + row_of(ledger, lent, parent)[t] -
			       borrowed(&sch__ledger_at(ledger, parent)[t]));

		if (taken < all)
			own = (int64_t)mu_fixed_muldiv((uint64_t)own, (uint64_t)taken, (uint64_t)all);
		row_of(ledger, lent, holder)[t] = own;
	}
}

static int64_t *lent_table(struct sch_ledger *ledger)
{
	struct sch_coverage *coverage = coverage_of(ledger);

	if (coverage->lent)
		return coverage->lent;
	int64_t *wanted = new_table(ledger), *offered = new_table(ledger);

	coverage->lent = new_table(ledger);
	for (uint32_t t = 0; t < ledger->tree->tres_count; t++)
		find_lent(ledger, t, coverage->lent, wanted, offered);
	return coverage->lent;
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
		SCH_SET(&use, borrowed, borrowed(entry));
		SCH_SET(&use, lent, row_of(ledger, lent_table(ledger), holder)[t]);
		(*ret)[count++] = mu_arena_dup(ledger->arena, &use, sizeof use);
	}
	return count;
}
