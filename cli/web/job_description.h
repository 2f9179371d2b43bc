/* cli/web/job_description.h: slurmrestd's job description as options of sbatch, or as keys of scontrol update. */
#ifndef CLI_WEB_JOB_DESCRIPTION_H
#define CLI_WEB_JOB_DESCRIPTION_H

#include "cli/web/body.h"

extern const struct web_member web_job_members[];

/* Add the words for JOB. The script, environment, argv, rlimits and an update's hold are left to the caller.
 * 0, or a code in r->err. */
int web_job_options(struct web_request *r, json_t *job, struct web_words *words);
int web_job_update_keys(struct web_request *r, json_t *job, struct web_words *words);
/* JOB's CPU binding as a value of srun --cpu-bind; empty if it has none. */
int web_job_cpu_binding(struct web_request *r, const json_t *job, const char **ret);

#endif
