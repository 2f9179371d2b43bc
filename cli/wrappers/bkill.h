/* The LSF command bkill. */
#ifndef CLI_WRAPPERS_BKILL_H
#define CLI_WRAPPERS_BKILL_H

#include "cli/client/cli.h"

/* ARGV are the words after the command's name. Returns the exit code. */
int cli_bkill(struct cli *c, int argc, char **argv);

#endif
