/* cli/doctor/idle_gpus.c: see idle_gpus.h. */
#include "cli/doctor/idle_gpus.h"

#include "proto/config/conf.h"

void doctor_check_idle_gpus(struct doctor *d)
{
	if (!d->active || d->qos_count < 2 || mu_conf_AccountingStorageEnforce_qos(d->active) ||
	    mu_conf_AccountingStorageEnforce_all(d->active))
		return;
	for (size_t i = 0; i < d->qos_count; i++) {
		if (!d->qos[i]->has_idle_gpu_time_sec)
			continue;
		report_warning(
		    &d->report, CHECK_ACTIVE_CONFIG,
		    "QOS %s has an IdleGpuTime, but every user may choose any QOS, and so avoid the rule",
		    d->qos[i]->name);
		report_fix(&d->report, "add qos to AccountingStorageEnforce");
		return;
	}
}
