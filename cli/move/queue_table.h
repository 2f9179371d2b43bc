/* Reads the fields of fields.def from squeue. Whatever Slurm's release, a cell has the meaning that it has in the newest. */
#ifndef CLI_MOVE_QUEUE_TABLE_H
#define CLI_MOVE_QUEUE_TABLE_H

#include "cli/move/commands.h"

enum queue_field {
#define QUEUE_FIELD(name, word, kind) FIELD_##name,
#include "cli/move/fields.def"
	QUEUE_FIELDS
};

/* A row of QUEUE_FIELDS cells for each line of squeue, in order of ID. SELECTION is an option of squeue, or NULL. Blocks. */
int queue_table_read(const struct move *m, const char *selection, struct mu_arena *arena,
		     struct slurm_table *ret, struct mu_err *err);

#endif
