/* cli/accounting/report_quotas.h: the lines of sreport cluster QuotaUtilization, from the rows of kind ROW_QUOTA. */
#ifndef CLI_ACCOUNTING_REPORT_QUOTAS_H
#define CLI_ACCOUNTING_REPORT_QUOTAS_H

#include "cli/accounting/report_names.h"
#include "cli/accounting/report_tree.h"

/* The TRES to show without -T: those with a quota, or else GPUs if any were used, or else CPUs. */
struct report_names report_quotas_tres(const struct report_rows *rows, struct mu_arena *arena);

struct report_quotas {
	const struct report_sums *sums; /* for the rows and the TRES */
	const struct report_tree *tree;
	const char *accounts; /* the tops of the report; NULL: root */
	void (*print)(void *arg, struct cli_report *line);
	void *arg;
};

/* A line for each TRES and each account that had a quota or jobs. An account includes those below it. */
void report_print_quotas(const struct report_quotas *report, struct mu_arena *arena);

#endif
