/* Makes the accounting records of Muster equal to Slurm's, or with m->back the reverse. sync_plan.h has the rules. */
#ifndef CLI_IMPORT_SYNC_H
#define CLI_IMPORT_SYNC_H

#include "cli/move/commands.h"

struct sync_options {
	const char *max_removals; /* the value of --max-removals, or NULL */

	bool
	    without_coordinators; /* they have no rights in Slurm's database, so they are not copied from it */
};

/* Prints the difference, and unless m->plan removes it. Fails before any change if the source seems incomplete, or if a
 * right that was taken away in Muster would come back. A record that the target refuses is reported, and counted in
 * m->problems. */
int sync_accounts(struct move *m, struct sync_options options, struct mu_err *err);

#endif
