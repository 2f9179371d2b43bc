/* cli/drmaa/job.h: from a template's values to a submission. The attributes become options of sbatch. They
 * override those of the category and, except in slurm-drmaa's meaning, those of the native specification. */
#ifndef CLI_DRMAA_JOB_H
#define CLI_DRMAA_JOB_H

#include "cli/client/cli.h"
#include "cli/drmaa/attributes.h"

/* ARRAY is a value for --array, or NULL for a single job. RET borrows from C's arena and from VALUES. It has a token
 * only if the native specification gives one. */
int dr_job_describe(struct cli *c, const struct dr_values *values, const char *array, Mu__SubmitAsk *ret,
		    struct mu_err *err);

#endif
