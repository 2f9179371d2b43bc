/* cli/doctor/submit_filter.c: see submit_filter.h. */
#include "cli/doctor/submit_filter.h"

#include <unistd.h>

#include "log/client/filter_program.h"
#include "proto/config/conf.h"
#include "proto/config/submit_plugins.h"

void doctor_check_submit_filter(struct doctor *d)
{
	const Mu__Config *config = d->active ? d->active : d->config;
	struct mu_err err = {0};
	bool is_controller = false;

	for (size_t i = 0; i < d->roles; i++)
		is_controller = is_controller || !d->role[i].node;
	if (!mu_submit_plugin_listed(mu_conf_JobSubmitPlugins(config), MU_SUBMIT_LUA))
		config = d->config;
	if (!is_controller || !d->conf_path || !d->has_slurm_uid ||
	    !mu_submit_plugin_listed(mu_conf_JobSubmitPlugins(config), MU_SUBMIT_LUA))
		return;
	if (geteuid() != 0 && geteuid() != d->slurm_uid) {
		report_skip(&d->report, CHECK_PROGRAMS,
			    "only root and SlurmUser can check " MU_SUBMIT_SCRIPT);
	} else if (filter_script_check(config, d->conf_path, d->slurm_uid, &err)) {
		report_fault(&d->report, CHECK_PROGRAMS, MU_SUBMIT_SCRIPT " cannot be loaded: %s", err.text);
		report_fix(
		    &d->report,
		    "put a working %s on every controller, or take lua out of JobSubmitPlugins; a controller "
		    "that has never loaded it refuses all jobs",
		    filter_script_path(d->conf_path, d->arena));
	} else {
		report_ok(&d->report, CHECK_PROGRAMS, MU_SUBMIT_SCRIPT " loads");
	}
}
