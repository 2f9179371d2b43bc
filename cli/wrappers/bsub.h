/* The LSF command bsub. */
#ifndef CLI_WRAPPERS_BSUB_H
#define CLI_WRAPPERS_BSUB_H

#include "cli/client/cli.h"

/* ARGV are the words after the command's name. Returns the exit code. */
int cli_bsub(struct cli *c, int argc, char **argv);

#endif
