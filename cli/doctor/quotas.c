/* cli/doctor/quotas.c: see quotas.h. */
#include "cli/doctor/quotas.h"

#include "proto/value/quota_use.h"

enum { QUOTAS_NAMED = 5 };

void doctor_check_quotas(struct doctor *d)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf list = {0};
	const Mu__QuotaUse *unmet = NULL;
	size_t cut = 0;

	for (size_t i = 0; i < d->quotas; i++) {
		const Mu__QuotaUse *use = d->quota[i];

		if (!unmet && use->excess && use->tres)
			unmet = use;
		if (use->effective >= use->quota || !use->account || !use->tres)
			continue;
		if (++cut > QUOTAS_NAMED)
			continue;
		mu_buf_printf(&list, "%s%s from ", list.len ? ", " : "", use->account);
		mu_quota_print_amount(use->tres, use->quota, &list);
		mu_buf_str(&list, " to ");
		mu_quota_print_amount(use->tres, use->effective, &list);
	}
	if (cut > QUOTAS_NAMED)
		mu_buf_printf(&list, " and %zu more", cut - QUOTAS_NAMED);
	if (cut) {
		report_warning(&d->report, CHECK_QUOTAS,
			       "quotas add up to more than their parent account has, and are cut: %s",
			       (char *)list.data);
		report_fix(&d->report, "lower QuotaTRES with sacctmgr; sshare --quota lists all");
	} else if (unmet) {
		mu_quota_print_amount(unmet->tres, unmet->excess, &list);
		report_warning(&d->report, CHECK_QUOTAS,
			       "quotas add up to %s more than the nodes in service have, so a job within its "
			       "quota may have to wait",
			       (char *)list.data);
		report_fix(&d->report, "return nodes to service, or lower QuotaTRES with sacctmgr");
	} else if (d->quotas && d->active && d->active->has_job_requeue && !d->active->job_requeue) {
		report_warning(&d->report, CHECK_QUOTAS,
			       "with JobRequeue=0, a job borrows idle GPUs only if it has --requeue or "
			       "--borrow=yes, so the quotas act as hard limits");
		report_fix(&d->report, "set JobRequeue=1, or tell users about those options");
	} else if (d->quotas) {
		report_ok(&d->report, CHECK_QUOTAS, "the quotas of all accounts can be met at once");
	}
}
