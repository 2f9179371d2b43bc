/* cli/format/job_request.h: requests for resources as Slurm 24.05 prints them, for jobs and for steps. Pure.
 *
 * Each function writes nothing if there is no such request. */
#ifndef CLI_FORMAT_JOB_REQUEST_H
#define CLI_FORMAT_JOB_REQUEST_H

#include "cli/format/column.h"

void cli_put_tres_per_job(const Mu__JobSpec *spec, struct mu_buf *out);
void cli_put_tres_per_node(const Mu__JobSpec *spec, struct mu_buf *out);
void cli_put_tres_per_socket(const Mu__JobSpec *spec, struct mu_buf *out);
void cli_put_tres_per_task(const Mu__JobSpec *spec, struct mu_buf *out); /* "cpu=2,gres/gpu=1" */
void cli_put_tres_bind(const Mu__JobSpec *spec, struct mu_buf *out);
void cli_put_tres_freq(const Mu__JobSpec *spec, struct mu_buf *out);

/* What srun asked for, to be shown with its step. Lives in ARENA. */
Mu__StepRequest *cli_step_request_make(const Mu__JobSpec *spec, const char *host, uint32_t pid,
				       struct mu_arena *arena);

/* The parts of --cpu-freq=[MIN-]MAX[:GOVERNOR] in Slurm's spelling; "" for a part that is not given. */
struct cli_cpu_freq {
	char min[32], max[32], governor[32];
};
struct cli_cpu_freq cli_cpu_freq_parse(const char *text); /* TEXT may be NULL */
/* The number that Slurm's JSON gives to the governor in TEXT, or 0. */
int64_t cli_cpu_governor_number(const char *text);
/* "CPU_min_freq=Low CPU_max_freq=High Governor=Performance" */
void cli_put_cpu_freq(const char *text, struct mu_buf *out);

#endif
