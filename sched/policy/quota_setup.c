/* sched/policy/quota_setup.c: see quota_setup.h. */
#include "sched/policy/quota_setup.h"

#include "proto/base/map_walk.h"
#include "sched/state/account.h"
#include "sched/state/account_quota.h"
#include "sched/state/precedence.h"
#include "sched/state/queue.h"

/* More than any cluster has, and small enough for a sum over all associations. */
#define AMOUNT_MAX (INT64_C(1) << 45)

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
			return cap->count < AMOUNT_MAX ? cap->count : AMOUNT_MAX;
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
	tree->is_nested = tree->is_nested || parent->guarantees;
	mu_map_put_u64(&tree->by_assoc, assoc->row->id, holder);
	for (uint32_t t = 0; t < tree->tres_count; t++) {
		struct sch_quota_item *item = &holder->item[t];
		int64_t quota = own_limit(assoc, SCH_LIMIT_QUOTA_TRES, tree->tres[t]);

		if (quota < 0)
			continue;
		holder->names |= UINT32_C(1) << t;
		item->quota = quota;
		item->borrow_limit = own_limit(assoc, SCH_LIMIT_BORROW_TRES, tree->tres[t]);
		item->lend_limit = own_limit(assoc, SCH_LIMIT_LEND_TRES, tree->tres[t]);
		tree->has_limits = tree->has_limits || item->borrow_limit >= 0 || item->lend_limit >= 0;
	}
	return holder;
}

/* Adds the holders from ASSOC down, below PARENT, and their quotas to HANDED_DOWN. */
static void add_subtree(struct sch_state *st, const struct sch_assoc *assoc, struct sch_quota_holder *parent,
			int64_t *handed_down)
{
	struct sch_quota_holder *holder = quota_numbers(assoc) ? add_account(st, assoc, parent) : NULL;
	int64_t below[SCH_TRES_MAX] = {0};

	/* Users come first among the children. */
	for (uint32_t i = assoc->child_count; i-- > 0 && !assoc->child[i]->row->user;) {
		if (holder)
			add_subtree(st, assoc->child[i], holder, below);
		else
			add_subtree(st, assoc->child[i], parent, handed_down);
	}
	for (uint32_t t = 0; holder && t < st->accounts.quotas->tres_count; t++) {
		struct sch_quota_item *item = &holder->item[t];

		if (!sch__has_tres(holder->names, t))
			item->quota = below[t];
		if (holder->rest && item->quota > below[t])
			holder->rest->item[t].quota = item->quota - below[t];
		handed_down[t] += item->quota;
	}
}

static void build(struct sch_state *st, uint32_t numbers)
{
	struct sch_quota_tree *tree = st->accounts.quotas;
	int64_t handed_down[SCH_TRES_MAX] = {0};
	struct mu_map_walk walk;
	uint64_t id = 0;
	uint32_t all = 0;

	/* In the order of their names, because the numbers differ between states with the same rows. */
	const uint8_t *name = NULL;
	size_t len = 0;

	for (void *entry = mu_map_seek(&st->accounts.tres, NULL, 0, 0, &name, &len); entry;
	     entry = mu_map_seek(&st->accounts.tres, name, len, 1, &name, &len)) {
		uint32_t number = (uint32_t)(uintptr_t)entry - 1;

		if (!sch__has_tres(numbers, number))
			continue;
		all |= UINT32_C(1) << tree->tres_count;
		tree->tres[tree->tres_count++] = (uint8_t)number;
	}
	struct sch_quota_holder *root = add_holder(st, st->accounts.tree[0], NULL);

	root->names = all;
	add_subtree(st, root->assoc, root, handed_down);
	mu_map_walk_from_u64(&walk, &st->living, 0);
	for (struct sch_job *job; (job = mu_map_walk_next_u64(&walk, &id));)
		sch__count_under_quota(st, job);
}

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
	if (is_first && !st->loading)
		sch__queues_rebuild(st);
}
