/* cli/format/job_lookup.h: finds the job that the JOB of a muster verb means. muster(1) has the rule.
 *
 * A name means the caller's job of that name that has started, or else the pending one. It is an error if there are
 * several. Both functions block. */
#ifndef CLI_FORMAT_JOB_LOOKUP_H
#define CLI_FORMAT_JOB_LOOKUP_H

#include "cli/client/cli.h"

/* Gives WORD itself if it is a job ID, without a request. Otherwise gives the ID for that name, in C's arena. An array
 * counts as one job. If none is in the queue, the name means the last one submitted. 0, MU_EJOBID or another code. */
int cli_job_lookup(struct cli *c, const char *word, const char **ret_id, struct mu_err *err);

/* The same for connecting to a job: it is the caller's even if WORD is an ID, it has not ended, and each array task
 * counts as a job. 0, MU_EJOBID if no job has that name, or another code. */
int cli_job_lookup_active(struct cli *c, const char *word, uint32_t *ret_job, struct mu_err *err);

#endif
