/* sched/policy/released_reclaim.c: see released_reclaim.h. */
#include "sched/policy/released_reclaim.h"

#include <stdlib.h>

#include "proto/base/map_walk.h"
#include "sched/policy/subset_sum.h"
#include "sched/state/account.h"
#include "sched/state/het_lookup.h"
#include "sched/state/queue.h"

struct cover {
	const struct sch_holding *holding;
	const struct sch_quota_holder *by; /* the lowest holder that covers the job; NULL: none does */
};

struct filling {
	const struct sch_ledger *ledger;
	int64_t *left;	      /* of each quota */
	struct cover **order; /* the jobs that a quota may cover, the first to be covered first */
	uint32_t count;
	int64_t *amount; /* scratch, like the next */
	bool *chosen;
};

/* The jobs from a holder down that no quota further down covers, in the order of the filling. */
struct candidates {
	struct cover **v;
	uint32_t count;
};

/* What a holder does not lend is not left for the others under the holders above it. */
static void open_quotas(struct filling *f)
{
	const struct sch_quota_tree *tree = f->ledger->tree;

	for (uint32_t i = 0; i < tree->holder_count; i++)
		for (uint32_t t = 0; t < tree->tres_count; t++) {
			const struct sch_ledger_entry *entry = &sch__ledger_at(f->ledger, tree->holder[i])[t];

			sch__ledger_row(f->ledger, f->left, tree->holder[i])[t] =
			    entry->quota - entry->kept_below;
		}
}

static void cover_at(struct filling *f, struct cover *cover, const struct sch_quota_holder *holder)
{
	cover->by = holder;
	for (; holder; holder = holder->parent)
		for (uint32_t t = 0; t < f->ledger->tree->tres_count; t++)
			sch__ledger_row(f->ledger, f->left, holder)[t] -= cover->holding->load.amount[t];
}

static bool has_left(const struct filling *f, const struct sch_quota_holder *holder,
		     const struct sch_quota_load *load)
{
	const int64_t *left = sch__ledger_row(f->ledger, f->left, holder);

	for (uint32_t t = 0; t < f->ledger->tree->tres_count; t++)
		if (sch__has_tres(holder->names & load->uses, t) && left[t] < load->amount[t])
			return false;
	return true;
}

static void uncover(struct filling *f, struct cover *cover)
{
	for (const struct sch_quota_holder *holder = cover->by; holder; holder = holder->parent)
		for (uint32_t t = 0; t < f->ledger->tree->tres_count; t++)
			sch__ledger_row(f->ledger, f->left, holder)[t] += cover->holding->load.amount[t];
	cover->by = NULL;
}

/* Covers each job that still fits. Returns the first that does not, or NULL. */
static struct cover *cover_in_order(struct filling *f, const struct sch_quota_holder *holder,
				    const struct candidates *jobs)
{
	struct cover *miss = NULL;

	for (uint32_t i = 0; i < jobs->count; i++) {
		struct cover *cover = jobs->v[i];

		if (cover->by)
			continue;
		if (has_left(f, holder, &cover->holding->load))
			cover_at(f, cover, holder);
		else if (!miss)
			miss = cover;
	}
	return miss;
}

/* Covers MISS in place of smaller jobs, if that uses up exactly what HOLDER has of the TRES at index T. */
static bool exchange(struct filling *f, const struct sch_quota_holder *holder, uint32_t t,
		     const struct candidates *jobs, struct cover *miss)
{
	const struct sch_quota_load *load = &miss->holding->load;
	int64_t left = sch__ledger_row(f->ledger, f->left, holder)[t], to_keep = left - load->amount[t];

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
	bool fits = has_left(f, holder, load);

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
	struct cover *miss = cover_in_order(f, holder, jobs);

	for (uint32_t t = 0; miss && t < f->ledger->tree->tres_count; t++)
		if (sch__has_tres(holder->names, t) && exchange(f, holder, t, jobs, miss)) {
			cover_in_order(f, holder, jobs); /* The exchange may have freed other TRES. */
			return;
		}
}

/* The holder at DEPTH whose quota may cover the job; NULL if there is none, or if the job is covered. */
static const struct sch_quota_holder *holder_at(const struct cover *cover, uint32_t depth)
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
	struct cover **space = mu_arena_reserve(f->ledger->arena, (f->count + 1) * sizeof(void *));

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
static void put_in_order(struct filling *f, struct cover *cover, uint32_t count)
{
	for (uint32_t i = 0; i < count; i++)
		if (!cover[i].holding->leaving || !cover[i].holding->job->run->reclaim.account)
			f->order[f->count++] = &cover[i];
	for (uint32_t i = 0; i < count; i++)
		if (cover[i].holding->leaving && cover[i].holding->job->run->reclaim.due_usec)
			f->order[f->count++] = &cover[i];
}

static void fill(const struct sch_ledger *ledger, struct cover *cover, uint32_t count)
{
	struct filling f = {.ledger = ledger,
			    .left = sch__ledger_table(ledger),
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
}

struct sch_released_covers {
	struct cover *v; /* by job ID */
	uint32_t count;
};

static int by_job_id(const void *a, const void *b)
{
	uint32_t x = ((const struct cover *)a)->holding->job->id,
		 y = ((const struct cover *)b)->holding->job->id;

	return x < y ? -1 : x > y;
}

static struct sch_released_covers *find_covers(const struct sch_state *st, struct mu_arena *arena)
{
	const struct sch_ledger *ledger = sch__ledger_open_with_shortfall(st, arena);
	struct sch_released_covers *covers = mu_arena_alloc(arena, sizeof(*covers));
	struct mu_map_walk walk;
	uint64_t key = 0;

	covers->v = mu_arena_alloc(arena, (ledger->tree->by_start.count + 1) * sizeof(*covers->v));
	mu_map_walk_from_u64(&walk, &ledger->tree->by_start, 0);
	for (const struct sch_holding *holding; (holding = mu_map_walk_next_u64(&walk, &key));)
		covers->v[covers->count++].holding = holding;
	fill(ledger, covers->v, covers->count);
	qsort(covers->v, covers->count, sizeof(*covers->v), by_job_id);
	return covers;
}

/* NULL if quotas do not apply to component K of JOB. */
static const struct cover *cover_of(struct sch_ledger *ledger, const struct sch_job *job, uint32_t k)
{
	const struct sch_job *component = sch__het_part(ledger->st, job, k);
	struct cover key = {.holding = component ? sch__quota_holding(ledger->tree, component) : NULL};

	if (!key.holding)
		return NULL;
	if (!ledger->covers)
		ledger->covers = find_covers(ledger->st, ledger->arena);
	return bsearch(&key, ledger->covers->v, ledger->covers->count, sizeof key, by_job_id);
}

/* Whether JOB borrows what a job of the account that reclaims it could take. */
static bool yields(struct sch_ledger *ledger, const struct sch_job *job)
{
	const struct sch_assoc *account =
	    sch__assoc_at(ledger->st, sch__text(job->run->reclaim.account), NULL, NULL);
	const struct sch_quota_holder *home = sch__account_leaf(ledger->tree, account);

	for (uint32_t k = 0; k < sch__het_size(job); k++) {
		const struct cover *cover = cover_of(ledger, job, k);

		if (cover && (!cover->by || sch__holder_is_below(home->parent, cover->by)))
			return true;
	}
	return false;
}

/* Whether the job that has chosen VICTIM still waits, but no quota is large enough for it any more. */
static bool has_lost_its_right(struct sch_ledger *ledger, const struct sch_job *victim)
{
	const struct sch_job *by = sch__job(ledger->st, victim->run->reclaim.by);
	const struct sch_part *part = by && by->queued ? sch__first_part(ledger->st, by) : NULL;
	struct sch_quota_load load;

	if (!part || by->het_count)
		return false;
	sch__ledger_estimate(ledger, by, part, &load);
	return !sch__released_could_cover(ledger, &load);
}

size_t sch__released_victims_to_spare(const struct sch_state *st, struct mu_arena *arena,
				      struct sch_job ***ret)
{
	struct sch_ledger *ledger = sch__ledger_open_with_shortfall(st, arena);
	struct mu_map_walk walk;
	uint64_t key = 0;
	size_t count = 0;

	*ret = mu_arena_alloc(arena, (ledger->tree->leaving.count + 1) * sizeof(void *));
	mu_map_walk_from_u64(&walk, &ledger->tree->leaving, 0);
	for (const struct sch_holding *holding; (holding = mu_map_walk_next_u64(&walk, &key));) {
		struct sch_job *job = holding->job;

		if (job->run->reclaim.due_usec && (!yields(ledger, job) || has_lost_its_right(ledger, job)))
			(*ret)[count++] = job;
	}
	return count;
}

bool sch__released_could_cover(const struct sch_ledger *ledger, const struct sch_quota_load *load)
{
	for (const struct sch_quota_holder *holder = load->leaf; holder && holder->guarantees;
	     holder = holder->parent)
		if ((holder->names & load->uses) && sch__ledger_fits_idle(ledger, holder, load))
			return true;
	return false;
}
