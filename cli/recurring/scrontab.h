/* cli/recurring/scrontab.h: the scrontab command. Returns its exit code. */
#ifndef CLI_RECURRING_SCRONTAB_H
#define CLI_RECURRING_SCRONTAB_H

#include "cli/client/cli.h"

int cli_scrontab(struct cli *c, int argc, char **argv);

#endif
