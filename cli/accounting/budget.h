/* cli/accounting/budget.h: `muster budget` shows what is left of GrpTRESMins of a user and the accounts above. */
#ifndef CLI_ACCOUNTING_BUDGET_H
#define CLI_ACCOUNTING_BUDGET_H

#include "cli/client/cli.h"

int muster_budget(struct cli *c, size_t count, char **words);

#endif
