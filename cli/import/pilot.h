/* muster import slurm --pilot: derives from Slurm's files the configuration of a Muster beside it, with its controller on this host. */
#ifndef CLI_IMPORT_PILOT_H
#define CLI_IMPORT_PILOT_H

#include "cli/move/commands.h"

/* Writes the files into DIR, and reports them. Writes none if DIR has one of them with other content.
 * If M has accounts, only those are admitted. */
int pilot_configure(struct move *m, const char *dir, struct mu_err *err);

#endif
