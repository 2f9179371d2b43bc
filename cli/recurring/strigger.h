/* cli/recurring/strigger.h: the strigger command. Returns its exit code. */
#ifndef CLI_RECURRING_STRIGGER_H
#define CLI_RECURRING_STRIGGER_H

#include "cli/client/cli.h"

int cli_strigger(struct cli *c, int argc, char **argv);

#endif
