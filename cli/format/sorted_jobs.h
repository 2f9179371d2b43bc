/* cli/format/sorted_jobs.h: the rows of a listing that shows jobs in another order than the controller sends them.
 *
 * A decoded job takes 3 KiB, and an encoded one a tenth of that. So the rows stay encoded until they are printed. */
#ifndef CLI_FORMAT_SORTED_JOBS_H
#define CLI_FORMAT_SORTED_JOBS_H

#include "cli/client/cli.h"

struct cli_sorted_job {
	struct mu_view row; /* in C's arena; it can be decoded */
	uint32_t id, array_job, first_task;
	uint32_t id_cycle, run_base, attempt, resizes; /* 0 in the queue */
};

struct cli_sorted_jobs {
	struct cli_sorted_job *job;
	size_t count;
};

/* Sends QUERY, which is for WHAT_JOBS or WHAT_ACCT. The order is that of cli_job_order. Accounting records are sorted by the
 * cycle of their IDs before that, and by their runs after it; those without a job are left out. */
int cli_sorted_jobs_load(struct cli *c, Mu__Query *query, struct cli_sorted_jobs *ret, struct mu_err *err);
void cli_sorted_jobs_done(struct cli_sorted_jobs *jobs);

#endif
