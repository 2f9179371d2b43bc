/* The LSF command bjobs. */
#ifndef CLI_WRAPPERS_BJOBS_H
#define CLI_WRAPPERS_BJOBS_H

#include "cli/client/cli.h"

/* ARGV are the words after the command's name. Returns the exit code. */
int cli_bjobs(struct cli *c, int argc, char **argv);

#endif
