/* proto/config/jobcomp.h: what JobCompType and JobCompLoc ask for. Pure. */
#ifndef PROTO_CONFIG_JOBCOMP_H
#define PROTO_CONFIG_JOBCOMP_H

#include "proto/config/conf.h"

enum mu_jobcomp { MU_JOBCOMP_NONE, MU_JOBCOMP_FILE, MU_JOBCOMP_SCRIPT };

/* MU_JOBCOMP_NONE also for the types that Muster does not have, and for a script that is not named. */
static inline enum mu_jobcomp mu_jobcomp_type(const Mu__Config *config)
{
	if (mu_conf_has_word(config, "JobCompType", "jobcomp/filetxt"))
		return MU_JOBCOMP_FILE;
	return mu_conf_has_word(config, "JobCompType", "jobcomp/script") &&
		       mu_conf_get(config, "JobCompLoc", NULL)
		   ? MU_JOBCOMP_SCRIPT
		   : MU_JOBCOMP_NONE;
}

/* The file or script on CONTROLLER, whose name replaces %n. */
static inline char *mu_jobcomp_path(const Mu__Config *config, const char *controller, struct mu_arena *arena)
{
	return mu_conf_path(mu_conf_get(config, "JobCompLoc", "/var/log/slurm_jobcomp.log"), controller,
			    arena);
}

#endif
