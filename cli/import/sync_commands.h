/* Makes the steps of a sync with sacctmgr commands: all of them in Slurm, and those for licenses in Muster. */
#ifndef CLI_IMPORT_SYNC_COMMANDS_H
#define CLI_IMPORT_SYNC_COMMANDS_H

#include "cli/import/sync_read.h"

/* Runs the commands for STEP on SIDE, and sets its error if one of them fails. */
void sync_run_commands(const struct move *m, enum sync_side side, struct sync_step *step,
		       struct mu_arena *arena);

#endif
