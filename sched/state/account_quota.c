/* sched/state/account_quota.c: see account_quota.h. */
#include "sched/state/account_quota.h"

#include "proto/base/map_walk.h"
#include "sched/record/homes_cache.h"
#include "sched/record/timeline_cache.h"

enum { PAIR_KEY = 12 };

/* ---- the tree ---- */

size_t sch__quota_holder_size(const struct sch_quota_tree *tree)
{
	return sizeof(struct sch_quota_holder) + tree->tres_count * sizeof(struct sch_quota_item);
}

static void free_holding(struct sch_state *st, struct sch_holding *holding)
{
	holding->job->run->holding = NULL;
	sch__free(st, holding, sizeof(*holding));
}

void sch__quota_tree_clear(struct sch_state *st, struct sch_quota_tree *tree)
{
	struct mu_map_walk walk;
	uint64_t start = 0;

	sch__homes_cache_drop(st);
	sch__timeline_cache_drop(st);
	mu_map_walk_from_u64(&walk, &tree->by_start, 0);
	for (struct sch_holding *holding; (holding = mu_map_walk_next_u64(&walk, &start));)
		free_holding(st, holding);
	for (uint32_t i = 0; i < tree->holder_count; i++) {
		mu_map_clear(&tree->holder[i]->by_end);
		sch__free(st, tree->holder[i], sch__quota_holder_size(tree));
	}
	sch__free(st, tree->holder, tree->holder_count * sizeof(void *));
	mu_map_clear(&tree->by_assoc);
	mu_map_clear(&tree->by_start);
	mu_map_clear(&tree->leaving);
	*tree = (struct sch_quota_tree){0};
}

void sch__quota_tree_free(struct sch_state *st)
{
	struct sch_quota_tree *tree = st->accounts.quotas;

	if (!tree)
		return;
	sch__quota_tree_clear(st, tree);
	sch__free(st, tree, sizeof(*tree));
	st->accounts.quotas = NULL;
}

static struct sch_quota_holder *nearest_holder(const struct sch_quota_tree *tree,
					       const struct sch_assoc *assoc)
{
	for (; assoc; assoc = assoc->parent) {
		struct sch_quota_holder *holder =
		    assoc->caps.count ? mu_map_get_u64(&tree->by_assoc, assoc->row->id) : NULL;

		if (holder)
			return holder;
	}
	return tree->holder[0];
}

static struct sch_quota_holder *leaf_of(struct sch_quota_holder *holder)
{
	return holder->rest ? holder->rest : holder;
}

struct sch_quota_holder *sch__account_leaf(const struct sch_quota_tree *tree, const struct sch_assoc *assoc)
{
	return leaf_of(nearest_holder(tree, assoc));
}

struct sch_quota_holder *sch__quota_leaf(const struct sch_quota_tree *tree, const struct sch_assoc *assoc,
					 uint32_t uses)
{
	struct sch_quota_holder *holder = nearest_holder(tree, assoc);

	while (!(holder->names & uses)) /* The root names them all. */
		holder = holder->parent;
	return leaf_of(holder);
}

bool sch__holder_is_below(const struct sch_quota_holder *holder, const struct sch_quota_holder *top)
{
	while (holder && holder != top)
		holder = holder->parent;
	return holder != NULL;
}

/* ---- jobs ---- */

enum sch_borrow_choice sch__borrow_choice(const Mu__JobSpec *spec)
{
	if (spec->has_borrow)
		return spec->borrow ? SCH_BORROW_YES : SCH_BORROW_NO;
	if (!spec->batch || (spec->has_requeue && !spec->requeue))
		return SCH_BORROW_NO;
	return spec->requeue || spec->retries ? SCH_BORROW_YES : SCH_BORROW_IF_REQUEUED;
}

bool sch__refuses_to_borrow(const struct sch_state *st, const struct sch_job *job)
{
	const struct sch_job *leader = job->het_offset ? sch__job(st, job->het_first) : NULL;
	const Mu__Config *config = sch__conf(st);

	if (leader)
		job = leader;
	if (job->borrow_choice == SCH_BORROW_IF_REQUEUED)
		return config->has_job_requeue && !config->job_requeue;
	return job->borrow_choice == SCH_BORROW_NO;
}

void sch__quota_load(const struct sch_state *st, const struct sch_job *job, const struct sch_assoc *assoc,
		     const struct sch_demand *demand, struct sch_quota_load *ret)
{
	const struct sch_quota_tree *tree = st->accounts.quotas;

	ret->uses = 0;
	ret->leaf = NULL;
	ret->home = NULL;
	ret->pinned = sch__refuses_to_borrow(st, job);
	for (uint32_t t = 0; t < tree->tres_count; t++) {
		ret->amount[t] = demand->v[tree->tres[t]];
		if (ret->amount[t] > 0)
			ret->uses |= UINT32_C(1) << t;
	}
	if (ret->uses)
		ret->leaf = sch__quota_leaf(tree, assoc, ret->uses);
}

static void count(const struct sch_quota_tree *tree, const struct sch_quota_load *load, int sign)
{
	for (struct sch_quota_holder *holder = load->leaf; holder; holder = holder->parent)
		for (uint32_t t = 0; t < tree->tres_count; t++) {
			holder->item[t].used += sign * load->amount[t];
			if (load->pinned)
				holder->item[t].pinned += sign * load->amount[t];
		}
}

void sch__quota_hold(struct sch_state *st, struct sch_job *job, const struct sch_assoc *assoc,
		     const struct sch_demand *demand, int64_t end_usec)
{
	struct sch_quota_tree *tree = st->accounts.quotas;
	struct sch_holding found = {.job = job,
				    .assoc = assoc,
				    .load.job = job,
				    .end_usec = end_usec,
				    .leaving = job->run->preempt_end_usec || job->run->reclaim.due_usec};
	uint8_t key[PAIR_KEY];

	sch__homes_cache_mark(st, &job->rec);
	sch__timeline_cache_mark(st, &job->rec);
	sch__quota_load(st, job, assoc, demand, &found.load);
	if (!found.load.leaf || sch__rare(job)->resv)
		return;
	struct sch_holding *holding = sch__alloc(st, sizeof(*holding));

	*holding = found;
	job->run->holding = holding;
	count(tree, &holding->load, 1);
	sch__pair_key(key, job->start_usec, job->id);
	mu_map_put(&tree->by_start, key, sizeof key, holding);
	sch__pair_key(key, end_usec, job->id);
	mu_map_put(&holding->load.leaf->by_end, key, sizeof key, holding);
	if (holding->leaving)
		mu_map_put_u64(&tree->leaving, job->id, holding);
}

void sch__quota_release(struct sch_state *st, const struct sch_job *job)
{
	struct sch_quota_tree *tree = st->accounts.quotas;
	uint8_t key[PAIR_KEY];

	sch__homes_cache_mark(st, &job->rec);
	sch__pair_key(key, job->start_usec, job->id);
	struct sch_holding *holding = mu_map_del(&tree->by_start, key, sizeof key);

	if (!holding)
		return;
	count(tree, &holding->load, -1);
	sch__pair_key(key, holding->end_usec, job->id);
	mu_map_del(&holding->load.leaf->by_end, key, sizeof key);
	mu_map_del_u64(&tree->leaving, job->id);
	free_holding(st, holding);
}

void sch__run_set_homes(struct sch_run *run, const Mu__RunHomes *homes)
{
	Mu__RunHomes *copy = homes ? sch__copy_message(&homes->base) : NULL;

	if (run->homes)
		mu__run_homes__free_unpacked(run->homes, NULL);
	run->homes = copy;
}

const struct sch_holding *sch__quota_holding(const struct sch_quota_tree *tree, const struct sch_job *job)
{
	return job->run ? job->run->holding : NULL;
}
