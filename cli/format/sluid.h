/* cli/format/sluid.h: SLUIDs in listings, and in the place of job IDs. */
#ifndef CLI_FORMAT_SLUID_H
#define CLI_FORMAT_SLUID_H

#include "cli/client/cli.h"
#include "cli/client/people.h"
#include "proto/value/sluid.h"

#define JOB_READS_RUN "run_base restarts imported attempt"

static inline uint32_t cli_job_run(const Mu__JobRow *job)
{
	return job->imported ? job->attempt : job->run_base + job->restarts;
}

struct mu_sluid cli_job_sluid(const Mu__JobRow *job);

/* For listings: like cli_job_id_parse, but also takes SLUID[.STEP]. Such an ID matches only the rows of that run. */
int cli_job_id_or_sluid(struct mu_arena *arena, const char *text, struct cli_job_id *ret, struct mu_err *err);

/* For requests, which cannot name a run: replaces a SLUID by the ordinary ID of its job or array task. Asks the
 * controllers, and fails with MU_EJOBID unless that run is the job's latest. Other IDs stay as they are. */
int cli_sluid_resolve(struct cli *c, struct cli_job_id *id, struct mu_err *err);

/* Both of the above. */
int cli_job_id_resolve(struct cli *c, const char *text, struct cli_job_id *ret, struct mu_err *err);

#endif
