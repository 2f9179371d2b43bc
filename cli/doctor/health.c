/* cli/doctor/health.c: see health.h. */
#include "cli/doctor/health.h"

#include <string.h>

static bool answered_itself(const struct doctor *d, const char *name)
{
	for (size_t i = 0; i < d->controllers; i++)
		if (d->controller[i].health && d->controller[i].name &&
		    strcmp(d->controller[i].name, name) == 0)
			return true;
	return false;
}

/* Reports the problems of the controller NAME, or with NULL of those that did not answer themselves. */
static void report_problems(struct doctor *d, const Mu__PingReply *ping, const char *name)
{
	for (size_t i = 0; ping && i < ping->n_problem; i++) {
		const Mu__HealthProblem *p = ping->problem[i];

		if (!p->controller || !p->text || !p->remedy)
			continue;
		if (name ? strcmp(p->controller, name) != 0 : answered_itself(d, p->controller))
			continue;
		(p->fault ? report_fault : report_warning)(&d->report, CHECK_HEALTH, "controller %s: %s",
							   p->controller, p->text);
		report_fix(&d->report, "%s", p->remedy);
	}
}

void doctor_check_health(struct doctor *d)
{
	for (size_t i = 0; i < d->controllers; i++)
		report_problems(d, d->controller[i].health, d->controller[i].name);
	report_problems(d, d->members, NULL);
	if (d->members)
		report_ok(&d->report, CHECK_HEALTH, "the controllers that answer report no problem");
	else
		report_skip(&d->report, CHECK_HEALTH, "no controller listed the cluster's members");
}
