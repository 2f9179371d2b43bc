/* The PBS command qdel. */
#ifndef CLI_WRAPPERS_QDEL_H
#define CLI_WRAPPERS_QDEL_H

#include "cli/client/cli.h"

/* ARGV are the words after the command's name. Returns the exit code. */
int cli_qdel(struct cli *c, int argc, char **argv);

#endif
