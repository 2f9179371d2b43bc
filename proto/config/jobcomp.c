/* proto/config/jobcomp.c: see jobcomp.h. */
#include "proto/config/jobcomp.h"

enum mu_jobcomp mu_jobcomp_type(const Mu__Config *config)
{
	if (mu_list_has(mu_conf_JobCompType(config), "jobcomp/filetxt"))
		return MU_JOBCOMP_FILE;
	if (mu_list_has(mu_conf_JobCompType(config), "jobcomp/script") &&
	    mu_conf_stored(config, MU_KEY_JobCompLoc))
		return MU_JOBCOMP_SCRIPT;
	return MU_JOBCOMP_NONE;
}

char *mu_jobcomp_path(const Mu__Config *config, const char *controller, struct mu_arena *arena)
{
	const char *path = mu_conf_stored(config, MU_KEY_JobCompLoc);

	return mu_conf_path(path ? path : "/var/log/slurm_jobcomp.log", controller, arena);
}
