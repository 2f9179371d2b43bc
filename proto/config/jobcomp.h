/* proto/config/jobcomp.h: what JobCompType and JobCompLoc ask for. Pure. */
#ifndef PROTO_CONFIG_JOBCOMP_H
#define PROTO_CONFIG_JOBCOMP_H

#include "proto/config/conf.h"

enum mu_jobcomp { MU_JOBCOMP_NONE, MU_JOBCOMP_FILE, MU_JOBCOMP_SCRIPT };

/* MU_JOBCOMP_NONE also for the types that Muster does not have, and for a script that is not named. */
static inline enum mu_jobcomp mu_jobcomp_type(const Mu__Config *config)
{
	if (mu_list_has(mu_conf_JobCompType(config), "jobcomp/filetxt"))
		return MU_JOBCOMP_FILE;
	return mu_list_has(mu_conf_JobCompType(config), "jobcomp/script") &&
		       mu_conf_stored(config, MU_KEY_JobCompLoc)
		   ? MU_JOBCOMP_SCRIPT
		   : MU_JOBCOMP_NONE;
}

/* The file or script on CONTROLLER, whose name replaces %n. */
static inline char *mu_jobcomp_path(const Mu__Config *config, const char *controller, struct mu_arena *arena)
{
	const char *path = mu_conf_stored(config, MU_KEY_JobCompLoc);

	return mu_conf_path(path ? path : "/var/log/slurm_jobcomp.log", controller, arena);
}

#endif
