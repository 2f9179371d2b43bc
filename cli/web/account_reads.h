/* cli/web/account_reads.h: the accounting reads that need more than the options of a command. */
#ifndef CLI_WEB_ACCOUNT_READS_H
#define CLI_WEB_ACCOUNT_READS_H

#include "cli/web/core/request.h"

/* Run the route's command: sacct with further filters and scripts, and sacctmgr with usage. */
int web_read_job_records(struct web_request *r);
/* The records of one job, with its earlier runs. */
int web_read_job_runs(struct web_request *r);
int web_read_with_usage(struct web_request *r);

int web_read_instances(struct web_request *r);
int web_read_all_records(struct web_request *r);

#endif
