/* cli/accounting/report_tree.c: see report_tree.h. */
#include "cli/accounting/report_tree.h"

#include <string.h>

#include "cli/args/filter.h"
#include "cli/client/ask.h"

static struct report_account *add_account(struct report_tree *tree, const char *name, struct mu_arena *arena)
{
	struct report_account *account = mu_map_get_str(&tree->by_name, name);

	if (!account) {
		account = mu_arena_dup(arena, &(struct report_account){.name = name}, sizeof *account);
		mu_map_put_str(&tree->by_name, name, account);
	}
	return account;
}

static bool is_within(const struct report_account *account, const struct report_account *top)
{
	while (account && account != top)
		account = account->parent;
	return account != NULL;
}

/* The first parent that is given stays. Deleted associations are of different times, so they could form a loop. */
static void add_assoc(struct report_tree *tree, const Mu__AssocRow *assoc, struct mu_arena *arena)
{
	if (!assoc->account || assoc->user)
		return;
	struct report_account *account = add_account(tree, assoc->account, arena);
	struct report_account *parent = assoc->parent ? add_account(tree, assoc->parent, arena) : tree->root;

	if (account != tree->root && !account->parent && !is_within(parent, account))
		account->parent = parent;
}

static void link_children(struct report_tree *tree, struct mu_arena *arena)
{
	struct report_account **sorted = mu_arena_alloc(arena, tree->by_name.count * sizeof *sorted),
			      *account;
	const uint8_t *key = NULL;
	size_t len = 0, count = 0;

	while ((account = mu_map_seek(&tree->by_name, key, len, key != NULL, &key, &len)))
		if (account != tree->root)
			sorted[count++] = account;
	while (count) {
		account = sorted[--count];
		if (!account->parent)
			account->parent = tree->root;
		account->next = account->parent->first_child;
		account->parent->first_child = account;
	}
}

int report_tree_load(struct cli *c, const struct report_rows *rows, struct report_tree *ret,
		     struct mu_err *err)
{
	Mu__Query query = MU__QUERY__INIT;
	void **deleted;
	size_t count;

	*ret = (struct report_tree){0};
	ret->root = add_account(ret, "root", &c->arena);
	query.has_what = query.has_deleted = query.deleted = true;
	query.what = MU__WHAT__WHAT_ASSOCS;
	int rc = cli_query_all(c, &query, &mu__assoc_row__descriptor, &deleted, &count, err);

	if (rc)
		return rc;
	for (size_t i = 0; i < rows->assocs; i++)
		add_assoc(ret, rows->assoc[i], &c->arena);
	while (count) /* The latest deletion of a name comes last. */
		add_assoc(ret, deleted[--count], &c->arena);
	for (size_t i = 0; i < rows->count; i++)
		if (rows->row[i]->account && *rows->row[i]->account)
			add_account(ret, rows->row[i]->account, &c->arena);
	link_children(ret, &c->arena);
	return 0;
}

void report_tree_done(struct report_tree *tree)
{
	mu_map_clear(&tree->by_name);
}

const struct report_account *report_tree_find(const struct report_tree *tree, const char *name)
{
	const struct report_account *account = *name ? mu_map_get_str(&tree->by_name, name) : NULL;

	return account ? account : tree->root;
}

const struct report_account *report_tree_top(const struct report_account *account, const char *list)
{
	const struct report_account *top = NULL;

	for (; account; account = account->parent)
		if (cli_names_account(list, account->name))
			top = account;
	return top;
}

int report_tree_compare(const struct report_account *a, const struct report_account *b)
{
	if (is_within(b, a))
		return a == b ? 0 : -1;
	if (is_within(a, b))
		return 1;
	while (!is_within(b, a->parent))
		a = a->parent;
	while (b->parent != a->parent)
		b = b->parent;
	return strcmp(a->name, b->name);
}

/* DEPTH is negative above the accounts of LIST. */
static void walk(const struct report_account *account, int depth, const char *list, report_tree_visitor visit,
		 void *arg)
{
	if (depth < 0 && cli_names_account(list, account->name))
		depth = 0;
	if (depth >= 0)
		visit(arg, account, depth);
	for (const struct report_account *child = account->first_child; child; child = child->next)
		walk(child, depth < 0 ? depth : depth + 1, list, visit, arg);
}

void report_tree_walk(const struct report_tree *tree, const char *list, report_tree_visitor visit, void *arg)
{
	walk(tree->root, -1, list ? list : "root", visit, arg);
}
