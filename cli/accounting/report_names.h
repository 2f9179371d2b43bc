/* cli/accounting/report_names.h: the names of TRES and QOS that sreport accepts. */
#ifndef CLI_ACCOUNTING_REPORT_NAMES_H
#define CLI_ACCOUNTING_REPORT_NAMES_H

#include "cli/accounting/sreport.h"

/* A list without repetitions, in an arena. Start with zeros. Letter case does not count. */
struct report_names {
	char **name;
	size_t count;
};

void report_names_add(struct report_names *names, const char *name, struct mu_arena *arena);
/* NAME as the list spells it, or NULL. */
char *report_names_find(const struct report_names *names, const char *name);
/* "a, b, c" */
const char *report_names_text(const struct report_names *names, struct mu_arena *arena);

/* Those of AccountingStorageTRES in Slurm's order, then the others of ROWS and of the nodes. Licenses are left out,
 * because their use is not counted. 0 or an error. */
int report_tres_names(struct cli *c, const struct report_rows *rows, struct report_names *ret,
		      struct mu_err *err);
/* Every QOS that exists, was deleted, or occurs in ROWS. 0 or an error. */
int report_qos_names(struct cli *c, const struct report_rows *rows, struct report_names *ret,
		     struct mu_err *err);

#endif
