/* Creates the remote licenses that the jobs of a look may need. A sync copies them with the accounts. */
#ifndef CLI_MOVE_LICENSES_H
#define CLI_MOVE_LICENSES_H

#include "cli/move/commands.h"

/* Creates each resource of which Slurm's cluster has a share, with that share for this cluster. A refusal is
 * reported. */
void move_licenses(struct move *m);

#endif
