/* cli/accounting/report_tree.h: the tree of accounts by which sreport adds up usage.
 *
 * It is today's tree. A deleted account stays below its last parent, and an unknown one is below root. */
#ifndef CLI_ACCOUNTING_REPORT_TREE_H
#define CLI_ACCOUNTING_REPORT_TREE_H

#include "cli/accounting/sreport.h"
#include "proto/base/map.h"

struct report_account {
	const char *name;
	struct report_account *parent;		   /* NULL for root */
	struct report_account *first_child, *next; /* in the order of their names */
};

struct report_tree {
	struct mu_map by_name;
	struct report_account *root;
};

/* The accounts of the associations and of the usage in ROWS. 0 or an error; RET needs report_tree_done in either case. */
int report_tree_load(struct cli *c, const struct report_rows *rows, struct report_tree *ret,
		     struct mu_err *err);
void report_tree_done(struct report_tree *tree);

/* Root for an empty or unknown name. */
const struct report_account *report_tree_find(const struct report_tree *tree, const char *name);
/* The highest account from ACCOUNT upwards that is in the comma-separated LIST, or NULL. */
const struct report_account *report_tree_top(const struct report_account *account, const char *list);

/* As strcmp, by the order of report_tree_walk. */
int report_tree_compare(const struct report_account *a, const struct report_account *b);

/* Visits the accounts of LIST and all below them, parents first. A LIST of NULL stands for root. DEPTH counts from them. */
typedef void (*report_tree_visitor)(void *arg, const struct report_account *account, int depth);
void report_tree_walk(const struct report_tree *tree, const char *list, report_tree_visitor visit, void *arg);

#endif
