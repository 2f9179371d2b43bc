/* cli/web/views/usage_tree.h: usage summed up along the account tree, as sreport's AccountUtilizationByUser does it.
 *
 * The tree has only the accounts and users with usage, and the accounts above them. An account that no longer exists,
 * or whose association the caller may not see, is below root. */
#ifndef CLI_WEB_VIEWS_USAGE_TREE_H
#define CLI_WEB_VIEWS_USAGE_TREE_H

#include <stdbool.h>

#include "proto/base/arena.h"
#include "proto/base/buf.h"
#include "proto/base/map.h"
#include "proto/schema/account.pb-c.h"
#include "proto/schema/why.pb-c.h"

struct usage_sum {
	const char *account, *user;
	int64_t jobs, cpu_sec, gpu_sec, idle_gpu_sec, joules;
};

/* An account with all that is below it, or one user in an account. */
struct usage_branch {
	struct usage_sum sum;
	bool is_user;
	struct usage_branch *parent, *first_child, *next_sibling;
};

struct usage_tree {
	struct mu_arena *arena;
	struct mu_map parents;	/* account -> the name of its parent */
	struct mu_map accounts; /* name -> struct usage_branch */
	struct mu_map users;	/* account and user -> struct usage_branch */
	struct mu_buf branches; /* pointers to all of them */
};

void usage_sum_add(struct usage_sum *sum, const Mu__UsageRow *row);
/* For qsort: the greater usage comes first. */
int usage_sum_compare(const struct usage_sum *a, const struct usage_sum *b);

/* ARENA, ASSOCS and the rows that are added must outlive the tree. */
void usage_tree_init(struct usage_tree *tree, struct mu_arena *arena, Mu__AssocRow *const *assocs,
		     size_t count);
void usage_tree_done(struct usage_tree *tree);
/* Makes the branch if there is none. */
struct usage_branch *usage_tree_account(struct usage_tree *tree, const char *name);
/* Adds a row of jobs to its user and to the accounts above. Returns the user's branch. */
const struct usage_branch *usage_tree_add(struct usage_tree *tree, const Mu__UsageRow *row);
/* Call this once, after the last row. It orders the children of each account: users first, each kind by usage. */
void usage_tree_link(struct usage_tree *tree);
/* The branch after AT in a depth-first walk of TOP, or NULL. */
const struct usage_branch *usage_tree_next(const struct usage_branch *top, const struct usage_branch *at);
/* How far BRANCH is below TOP; -1 if it is elsewhere. */
int usage_tree_depth(const struct usage_branch *top, const struct usage_branch *branch);

#endif
