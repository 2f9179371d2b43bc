/* Reads the accounting records of Slurm or of Muster, with the same sacctmgr commands for both. */
#ifndef CLI_IMPORT_SYNC_READ_H
#define CLI_IMPORT_SYNC_READ_H

#include "cli/import/sync_records.h"
#include "cli/move/commands.h"

enum sync_side { SYNC_SLURM, SYNC_MUSTER };

/* Fills the empty set RET with the records of SIDE's cluster. It leaves out the settings that
 * this Slurm cannot hold. Fails if an answer is cut off or lacks the root account. */
int sync_read(const struct move *m, enum sync_side side, struct mu_arena *arena, struct sync_set *ret,
	      struct mu_err *err);
/* The word for sacctmgr that gives the setting KEY of a record of KIND this VALUE, or its default for "". */
const char *sync_word(enum sync_kind kind, const char *key, const char *value, struct mu_arena *arena);
/* The name of SIDE's cluster. */
const char *sync_cluster(const struct move *m, enum sync_side side);

#endif
