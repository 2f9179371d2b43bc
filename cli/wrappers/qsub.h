/* The PBS command qsub. */
#ifndef CLI_WRAPPERS_QSUB_H
#define CLI_WRAPPERS_QSUB_H

#include "cli/client/cli.h"

/* ARGV are the words after the command's name. Returns the exit code. */
int cli_qsub(struct cli *c, int argc, char **argv);

#endif
