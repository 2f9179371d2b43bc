/* cli/history/caller_level.h: the caller's rank, so that a command can say beforehand what the controller will refuse.
 * It grants nothing. */
#ifndef CLI_HISTORY_CALLER_LEVEL_H
#define CLI_HISTORY_CALLER_LEVEL_H

#include "cli/client/cli.h"

/* The first three are the values of AdminLevel. CALLER_ROOT includes SlurmUser. */
enum caller_level { CALLER_USER, CALLER_OPERATOR, CALLER_ADMINISTRATOR, CALLER_ROOT };

/* Blocks, except for root. 0 or the controller's error. */
int caller_level_find(struct cli *c, enum caller_level *ret, struct mu_err *err);

#endif
