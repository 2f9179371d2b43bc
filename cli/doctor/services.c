/* cli/doctor/services.c: see services.h. A user's broken script is no fault of the cluster, so these are warnings. */
#include "cli/doctor/services.h"

#include "cli/history/services.h"

enum { NAMED_MAX = 10 };

void doctor_check_services(struct doctor *d)
{
	struct cli_services all = {0};
	size_t troubled = 0;

	d->cli->age_told = true; /* The check of the quorum reports that. */
	if (!d->active || cli_services_fetch(d->cli, NULL, &all, &(struct mu_err){0}) || !all.count)
		return;
	for (const struct cli_service *s = all.service; s < all.service + all.count; s++) {
		if (!cli_service_is_in_trouble(s->job, s->condition, d->cli->now_usec) ||
		    ++troubled > NAMED_MAX)
			continue;
		report_warning(
		    &d->report, CHECK_SERVICES, "service %u (%.80s) of %s %s: %u of %u replicas are ready",
		    s->job->id, s->job->spec->name ? s->job->spec->name : "",
		    s->job->user ? s->job->user : "?", s->ready_count ? "has been short for long" : "is down",
		    s->ready_count, s->wanted);
		report_fix(&d->report, "run muster why %u", s->job->id);
	}
	if (troubled > NAMED_MAX) {
		report_warning(&d->report, CHECK_SERVICES, "%zu more services are down or short",
			       troubled - NAMED_MAX);
		report_fix(&d->report, "run muster services");
	}
	report_ok(&d->report, CHECK_SERVICES, "no service is down, of %zu", all.count);
}
