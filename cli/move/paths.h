/* Finds calls of Slurm's commands by their path. Moved to this cluster, such a call would reach the wrong controller. */
#ifndef CLI_MOVE_PATHS_H
#define CLI_MOVE_PATHS_H

#include "cli/move/commands.h"

/* The first such path in TEXT, a script or a table, outside its comment lines; NULL if there is none. It is a path to one
 * of Slurm's command names in m->slurm_bin or in any directory called bin, unless it leads to this cluster's program. */
const char *move_find_slurm_path(const struct move *m, const char *text, struct mu_arena *arena);

#endif
