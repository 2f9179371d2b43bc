/* sched/policy/quota_setup.c: see quota_setup.h. */
#include "sched/policy/quota_setup.h"

#include "sched/state/account.h"
#include "sched/state/account_quota.h"
#include "sched/state/cluster.h"
#include "sched/state/precedence.h"
#include "sched/state/queue.h"
#include "sched/state/work.h"

enum { COST_PER_JOB = SCH_COST_INDEX };

/* ---- requests ---- */

bool sch__limits_name_quota(const Mu__Limits *limits)
{
	return limits && (limits->n_quota_tres || limits->n_borrow_tres || limits->n_lend_tres);
}

/* -1 if ASSOC has no such limit of its own. */
static int64_t own_limit(const struct sch_assoc *assoc, enum sch_limit limit, uint32_t tres)
{
	for (const struct sch_cap *cap = assoc->caps.v; cap < assoc->caps.v + assoc->caps.count; cap++)
		if (cap->limit == limit && cap->tres == tres)
			return cap->count < SCH_QUOTA_AMOUNT_MAX ? cap->count : SCH_QUOTA_AMOUNT_MAX;
	return -1;
}

/* Without a quota above, the account's quota would come out of the cluster's, and so out of other teams'. */
static int check_coordinator(const struct sch_state *st, const struct sch_assoc *parent,
			     const Mu__TresCount *quota, struct mu_err *err)
{
	uint32_t tres = sch__tres_known(st, quota->name);

	for (const struct sch_assoc *above = parent; above; above = above->parent)
		if (own_limit(above, SCH_LIMIT_QUOTA_TRES, tres) >= 0)
			return 0;
	return mu_fail(err, MU_EPERM,
		       "%s: a coordinator can only divide a quota, and no account above has one of %s",
		       mu_strerror(MU_EPERM), quota->name);
}

int sch__quota_check(const struct sch_state *st, const Mu__AssocPut *put, bool is_operator,
		     struct mu_err *err)
{
	if (!sch__limits_name_quota(put->limits))
		return 0;
	if ((put->user && *put->user) || sch__same(put->account, "root"))
		return mu_fail(err, MU_EINVAL,
			       "QuotaTRES, BorrowTRES and LendTRES are for accounts below root; "
			       "use GrpTRES to limit %s %s",
			       put->user && *put->user ? "user" : "account",
			       put->user && *put->user ? put->user : put->account);
	const struct sch_assoc *own = sch__assoc_at(st, put->account, NULL, NULL);
	const struct sch_assoc *parent = own ? own->parent : NULL;

	if (put->parent && *put->parent)
		parent = sch__assoc_at(st, put->parent, NULL, NULL);
	for (size_t i = 0; i < put->limits->n_quota_tres && !is_operator; i++)
		if (put->limits->quota_tres[i]->count >= 0 &&
		    check_coordinator(st, parent, put->limits->quota_tres[i], err))
			return MU_EPERM;
	return 0;
}

/* ---- the tree ---- */

/* A bit for each TRES number of the state of which ASSOC has a quota. */
static uint32_t quota_numbers(const struct sch_assoc *assoc)
{
	uint32_t numbers = 0;

	if (assoc->row->user || !assoc->parent)
		return 0;
	for (uint32_t i = 0; i < assoc->caps.count; i++)
		if (assoc->caps.v[i].limit == SCH_LIMIT_QUOTA_TRES)
			numbers |= UINT32_C(1) << assoc->caps.v[i].tres;
	return numbers;
}

/* NUMBERS as a mask of the tree. */
static uint32_t names_of(const struct sch_quota_tree *tree, uint32_t numbers)
{
	uint32_t names = 0;

	for (uint32_t t = 0; t < tree->tres_count; t++)
		if (sch__has_tres(numbers, tree->tres[t]))
			names |= UINT32_C(1) << t;
	return names;
}

static struct sch_quota_holder *add_holder(struct sch_state *st, const struct sch_assoc *assoc,
					   struct sch_quota_holder *parent)
{
	struct sch_quota_tree *tree = st->accounts.quotas;
	struct sch_quota_holder *holder = sch__alloc(st, sch__quota_holder_size(tree));

	holder->assoc = assoc;
	holder->parent = parent;
	holder->index = tree->holder_count;
	holder->depth = parent ? parent->depth + 1 : 0;
	for (uint32_t t = 0; t < tree->tres_count; t++)
		holder->item[t] = (struct sch_quota_item){.borrow_limit = -1, .lend_limit = -1};
	tree->holder = sch__grow(st, tree->holder, tree->holder_count * sizeof(void *),
				 (tree->holder_count + 1) * sizeof(void *));
	tree->holder[tree->holder_count++] = holder;
	return holder;
}

static struct sch_quota_holder *add_account(struct sch_state *st, const struct sch_assoc *assoc,
					    struct sch_quota_holder *parent)
{
	struct sch_quota_tree *tree = st->accounts.quotas;

	if (!parent->rest) {
		parent->rest = add_holder(st, parent->assoc, parent);
		parent->rest->names = parent->names;
		parent->rest->guarantees = parent->guarantees;
	}
	struct sch_quota_holder *holder = add_holder(st, assoc, parent);

	holder->guarantees = true;
	holder->names = names_of(tree, quota_numbers(assoc));
	tree->is_nested = tree->is_nested || parent->guarantees;
	mu_map_put_u64(&tree->by_assoc, assoc->row->id, holder);
	return holder;
}

/* Adds the holders from ASSOC down, below PARENT. */
static void add_subtree(struct sch_state *st, const struct sch_assoc *assoc, struct sch_quota_holder *parent)
{
	if (quota_numbers(assoc))
		parent = add_account(st, assoc, parent);
	/* Users come first among the children. */
	for (uint32_t i = assoc->child_count; i-- > 0 && !assoc->child[i]->row->user;)
		add_subtree(st, assoc->child[i], parent);
}

/* The holders below HOLDER have added their quotas to its own. */
static void read_amount(struct sch_quota_tree *tree, struct sch_quota_holder *holder, uint32_t t)
{
	struct sch_quota_item *item = &holder->item[t];
	int64_t below = item->quota;

	if (sch__has_tres(holder->names, t)) {
		item->quota = own_limit(holder->assoc, SCH_LIMIT_QUOTA_TRES, tree->tres[t]);
		item->borrow_limit = own_limit(holder->assoc, SCH_LIMIT_BORROW_TRES, tree->tres[t]);
		item->lend_limit = own_limit(holder->assoc, SCH_LIMIT_LEND_TRES, tree->tres[t]);
		tree->has_limits = tree->has_limits || item->borrow_limit >= 0 || item->lend_limit >= 0;
	}
	if (holder->rest && item->quota > below)
		holder->rest->item[t].quota = item->quota - below;
	if (holder->parent->guarantees)
		holder->parent->item[t].quota += item->quota;
}

static void read_amounts(struct sch_quota_tree *tree)
{
	tree->has_limits = false;
	for (uint32_t t = 0; t < tree->tres_count; t++) {
		for (uint32_t i = 0; i < tree->holder_count; i++)
			tree->holder[i]->item[t].quota = 0;
		for (uint32_t i = tree->holder_count; i-- > 1;)
			if (tree->holder[i] != tree->holder[i]->parent->rest)
				read_amount(tree, tree->holder[i], t);
	}
}

static void build(struct sch_state *st, uint32_t numbers)
{
	struct sch_quota_tree *tree = st->accounts.quotas;

	/* In the order of their names, because the numbers differ between states with the same rows. */
	const uint8_t *name = NULL;
	size_t len = 0;

	for (void *entry = mu_map_seek(&st->accounts.tres, NULL, 0, 0, &name, &len); entry;
	     entry = mu_map_seek(&st->accounts.tres, name, len, 1, &name, &len)) {
		uint32_t number = (uint32_t)(uintptr_t)entry - 1;

		if (sch__has_tres(numbers, number))
			tree->tres[tree->tres_count++] = (uint8_t)number;
	}
	struct sch_quota_holder *root = add_holder(st, st->accounts.tree[0], NULL);

	root->names = names_of(tree, numbers);
	add_subtree(st, root->assoc, root);
	read_amounts(tree);
}

/* ---- the running jobs ---- */

static void count_job(struct sch_state *st, struct sch_job *job)
{
	sch__quota_release(st, job); /* An event between two slices may have counted it. */
	sch__count_under_quota(st, job);
}

static void count_running_jobs(struct sch_state *st)
{
	uint64_t cost = (uint64_t)st->living.count * COST_PER_JOB, id = 0;

	if (st->loading || cost <= sch__work_left(st)) {
		for (struct sch_job *job; (job = mu_map_next_u64(&st->living, id + 1, &id));)
			count_job(st, job);
		sch__work_spend(st, cost);
		return;
	}
	Mu__WorkRow row = sch__work_of_cluster(MU__WORK_KIND__WORK_REORDER);

	SCH_SET(&row, phase, SCH_REORDER_UNDER_QUOTAS);
	SCH_SET(&row, left, (uint32_t)st->living.count);
	sch__work_add(st, &row);
}

/* A state that was loaded meanwhile has counted all jobs. That makes no difference, since no job starts or is reclaimed
 * until the last slice. */
bool sch__quota_count_slice(struct sch_ev *ev, Mu__WorkRow *row)
{
	struct sch_state *st = ev->st;
	struct sch_job *job = NULL;

	sch__pass_restart(st);
	while (st->accounts.quotas && (job = mu_map_next_u64(&st->living, (uint64_t)row->after + 1, NULL)) &&
	       sch__work_left(st)) {
		SCH_SET(row, after, job->id);
		SCH_SET(row, left, row->left ? row->left - 1 : 0);
		sch__work_spend(st, COST_PER_JOB);
		count_job(st, job);
	}
	return !job;
}

/* ---- changes ---- */

void sch__quota_setup(struct sch_state *st)
{
	bool is_first = !st->accounts.quotas;
	uint32_t numbers = 0;

	for (uint32_t i = 0; i < st->accounts.tree_count; i++)
		numbers |= quota_numbers(st->accounts.tree[i]);
	if (!numbers) {
		sch__quota_tree_free(st);
		return;
	}
	if (is_first)
		st->accounts.quotas = sch__alloc(st, sizeof(*st->accounts.quotas));
	sch__quota_tree_clear(st, st->accounts.quotas);
	build(st, numbers);
	count_running_jobs(st);
	if (is_first && !st->loading) /* Old logs count on the work that this takes. */
		sch__queues_rebuild(st);
}

/* Whether ASSOC has quotas of exactly those TRES that the tree knows for it. */
static bool names_same_tres(const struct sch_quota_tree *tree, const struct sch_assoc *assoc)
{
	const struct sch_quota_holder *holder = mu_map_get_u64(&tree->by_assoc, assoc->row->id);
	uint32_t numbers = 0;

	for (uint32_t t = 0; holder && t < tree->tres_count; t++)
		if (sch__has_tres(holder->names, t))
			numbers |= UINT32_C(1) << tree->tres[t];
	return numbers == quota_numbers(assoc);
}

void sch__quota_follow_limits(struct sch_state *st)
{
	struct sch_quota_tree *tree = st->accounts.quotas;
	bool has_same_holders = tree != NULL;

	for (uint32_t i = 0; has_same_holders && i < st->accounts.tree_count; i++)
		has_same_holders = names_same_tres(tree, st->accounts.tree[i]);
	if (has_same_holders)
		read_amounts(tree);
	else
		sch__quota_setup(st);
}
