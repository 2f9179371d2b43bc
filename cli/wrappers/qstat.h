/* The PBS command qstat. */
#ifndef CLI_WRAPPERS_QSTAT_H
#define CLI_WRAPPERS_QSTAT_H

#include "cli/client/cli.h"

/* ARGV are the words after the command's name. Returns the exit code. */
int cli_qstat(struct cli *c, int argc, char **argv);

#endif
