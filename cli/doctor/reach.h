/* Finds out which cluster a job's login shell, or a site program, reaches on this node. It runs scontrol as they would. */
#ifndef CLI_DOCTOR_REACH_H
#define CLI_DOCTOR_REACH_H

#include <pwd.h>

#include "cli/doctor/context.h"

struct reach_probe {
	const struct passwd *login; /* in this user's login shell; NULL: as the caller, without a profile */
	const char *conf;	    /* SLURM_CONF; NULL: what the agent gives to jobs and programs */
};

/* What the probe would do wrong, as in "run Slurm's /usr/bin/scontrol". NULL if it reaches this cluster, if it has no
 * scontrol, or if no controller answers. Also NULL if the probe fails, which this reports. Blocks for up to 50 seconds. */
const char *doctor_find_wrong_reach(struct doctor *d, const struct reach_probe *probe);

/* Whether PATH is a command or a PAM module of Slurm. */
bool doctor_is_of_slurm(const char *path);

#endif
