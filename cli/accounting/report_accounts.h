/* cli/accounting/report_accounts.h: the lines of the reports that follow the tree of accounts. */
#ifndef CLI_ACCOUNTING_REPORT_ACCOUNTS_H
#define CLI_ACCOUNTING_REPORT_ACCOUNTS_H

#include "cli/accounting/report_tree.h"

struct report_accounts {
	const struct report_sums *sums;
	const struct report_tree *tree;
	const char *accounts; /* the tops of the report; NULL: root */
	unsigned keys;	      /* BY_ACCOUNT, and BY_USER or BY_QOS or both, as for report_groups */
	bool without_totals, without_users;
	void (*print)(void *arg, const struct report_group *group, int depth);
	void *arg;
};

/* For each account, its totals with all accounts below it, then its own users, then those accounts. Without the totals,
 * the lines are in the order of their users, and have no depth. */
void report_print_accounts(const struct report_accounts *report, struct mu_arena *arena);

#endif
