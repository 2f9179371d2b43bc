/* log/ctld/metrics/slurm_pages.h: computes the pages of Slurm's metrics, which slurm_names.def lists. Any thread. */
#ifndef LOG_CTLD_METRICS_SLURM_PAGES_H
#define LOG_CTLD_METRICS_SLURM_PAGES_H

#include "query/store/view.h"

enum ctl_slurm_page {
	CTL_PAGE_JOBS,
	CTL_PAGE_USERS,
	CTL_PAGE_NODES,
	CTL_PAGE_PARTITIONS,
	CTL_PAGE_SCHEDULER,
	CTL_PAGES
};

/* What sdiag shows. Sums begin at its last reset, except the first two of backfilled jobs. */
struct ctl_scheduler_figures {
	int64_t now_sec, since_sec; /* since_sec is 0 if there was no reset */
	int64_t submitted, started, completed, canceled, failed, pending, running;
	int64_t backfilled, backfilled_components, backfilled_since_reset;
	int64_t cycles, limited_cycles; /* all, and those that reached bf_max_job_test */
	int64_t last_usec, max_usec, sum_usec, steps;
	int64_t queued, queued_sum, planned, planned_sum; /* jobs in the last cycle, and in all */
	int64_t requests;
	bool is_in_cycle;
};

/* Appends PAGE to OUT. It costs at most one pass over the jobs, and one over the nodes of each partition. 0, or the
 * error of a query. */
int ctl_slurm_page_print(enum ctl_slurm_page page, struct view *view,
			 const struct ctl_scheduler_figures *figures, struct mu_buf *out, struct mu_err *err);

#endif
