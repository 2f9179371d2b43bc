/* cli/web/views/usage_tree.c: see usage_tree.h. */
#include "cli/web/views/usage_tree.h"

#include <stdlib.h>
#include <string.h>

static int64_t count_of(Mu__TresCount *const *counts, size_t count, const char *name)
{
	for (size_t i = 0; i < count; i++)
		if (counts[i]->name && strcmp(counts[i]->name, name) == 0)
			return counts[i]->count;
	return 0;
}

void usage_sum_add(struct usage_sum *sum, const Mu__UsageRow *row)
{
	sum->jobs += (int64_t)row->jobs;
	sum->cpu_sec += count_of(row->used, row->n_used, "cpu");
	sum->gpu_sec += count_of(row->used, row->n_used, "gres/gpu");
	sum->idle_gpu_sec += count_of(row->unused, row->n_unused, "gres/gpu");
	sum->joules += count_of(row->used, row->n_used, "energy");
}

int usage_sum_compare(const struct usage_sum *a, const struct usage_sum *b)
{
	int order = strcmp(a->account, b->account);

	if (a->gpu_sec != b->gpu_sec)
		return a->gpu_sec > b->gpu_sec ? -1 : 1;
	if (a->cpu_sec != b->cpu_sec)
		return a->cpu_sec > b->cpu_sec ? -1 : 1;
	return order ? order : strcmp(a->user, b->user);
}

static struct usage_branch *new_branch(struct usage_tree *tree, const char *account, const char *user)
{
	struct usage_branch *branch = mu_arena_alloc(tree->arena, sizeof *branch);

	*branch = (struct usage_branch){.sum = {account, user ? user : ""}, .is_user = user != NULL};
	mu_buf_add(&tree->branches, (const void *)&branch, sizeof(void *));
	return branch;
}

void usage_tree_init(struct usage_tree *tree, struct mu_arena *arena, Mu__AssocRow *const *assocs,
		     size_t count)
{
	*tree = (struct usage_tree){.arena = arena};
	for (size_t i = 0; i < count; i++)
		if (assocs[i]->account && !assocs[i]->user && assocs[i]->parent)
			mu_map_put_str(&tree->parents, assocs[i]->account, assocs[i]->parent);
	mu_map_put_str(&tree->accounts, "root", new_branch(tree, "root", NULL));
}

void usage_tree_done(struct usage_tree *tree)
{
	mu_map_clear(&tree->parents);
	mu_map_clear(&tree->accounts);
	mu_map_clear(&tree->users);
	mu_buf_free(&tree->branches);
}

/* Each entry of tree->parents is used once, so even associations that form a cycle give a tree. */
struct usage_branch *usage_tree_account(struct usage_tree *tree, const char *name)
{
	struct usage_branch *first = NULL;
	struct usage_branch **link = &first;

	while (!(*link = mu_map_get_str(&tree->accounts, name))) {
		const char *parent = mu_map_del_str(&tree->parents, name);

		*link = new_branch(tree, name, NULL);
		link = &(*link)->parent;
		name = parent ? parent : "root";
	}
	for (struct usage_branch *made = first; made != *link; made = made->parent)
		mu_map_put_str(&tree->accounts, made->sum.account, made);
	return first;
}

const struct usage_branch *usage_tree_add(struct usage_tree *tree, const Mu__UsageRow *row)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf key = {0};
	const char *account = row->account && *row->account ? row->account : "root";
	const char *name = row->user ? row->user : "";

	mu_buf_add(&key, account, strlen(account) + 1);
	mu_buf_str(&key, name);
	/* An account can be charged for the idle time of a reservation itself. */
	struct usage_branch *user =
	    row->user ? mu_map_get(&tree->users, key.data, key.len) : usage_tree_account(tree, account);

	if (!user) {
		user = new_branch(tree, account, name);
		user->parent = usage_tree_account(tree, account);
		mu_map_put(&tree->users, key.data, key.len, user);
	}
	for (struct usage_branch *branch = user; branch; branch = branch->parent)
		usage_sum_add(&branch->sum, row);
	return user;
}

static int by_kind_and_usage(const void *left, const void *right)
{
	const struct usage_branch *a = *(struct usage_branch *const *)left;
	const struct usage_branch *b = *(struct usage_branch *const *)right;

	if (a->is_user != b->is_user)
		return a->is_user ? -1 : 1;
	return usage_sum_compare(&a->sum, &b->sum);
}

void usage_tree_link(struct usage_tree *tree)
{
	struct usage_branch **list = (struct usage_branch **)tree->branches.data;
	size_t count = tree->branches.len / sizeof(void *);

	qsort((void *)list, count, sizeof(void *), by_kind_and_usage);
	while (count--) {
		struct usage_branch *branch = list[count];

		if (branch->parent) {
			branch->next_sibling = branch->parent->first_child;
			branch->parent->first_child = branch;
		}
	}
}

const struct usage_branch *usage_tree_next(const struct usage_branch *top, const struct usage_branch *at)
{
	if (at->first_child)
		return at->first_child;
	while (at != top && !at->next_sibling)
		at = at->parent;
	return at == top ? NULL : at->next_sibling;
}

int usage_tree_depth(const struct usage_branch *top, const struct usage_branch *branch)
{
	for (int depth = 0; branch; branch = branch->parent, depth++)
		if (branch == top)
			return depth;
	return -1;
}
