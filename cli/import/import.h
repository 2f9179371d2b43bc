/* muster import slurm: Slurm's accounts and job history into this cluster, or into a trial cluster. */
#ifndef CLI_IMPORT_IMPORT_H
#define CLI_IMPORT_IMPORT_H

#include "cli/client/cli.h"

/* WORDS follow "import". Returns the exit code. */
int muster_import(struct cli *c, size_t count, char **words);

#endif
