/* Creates the remote licenses that the jobs of a queue or a look may need. A sync copies them with the accounts. */
#ifndef CLI_MOVE_LICENSES_H
#define CLI_MOVE_LICENSES_H

#include "cli/move/commands.h"

/* Creates each resource of which Slurm's cluster has a share, with that share for this cluster. One that exists stays
 * as it is. A refusal, or a failure to list them, is reported and counted in m->problems. */
int move_licenses(struct move *m, struct mu_err *err);

#endif
