/* cli/format/gpu_usage.h: the use of each GPU of a run, as a table or JSON. */
#ifndef CLI_FORMAT_GPU_USAGE_H
#define CLI_FORMAT_GPU_USAGE_H

#include "cli/format/column.h"
#include "cli/format/model.h"

/* One GPU of a run. USAGE is never NULL; it has only the index where nothing was measured. */
struct cli_gpu {
	const char *node;
	uint32_t interval_sec;
	const Mu__GpuUsage *usage;
};

/* JOB's whole GPUs, from ARENA. LIVE is NULL, or has for each of JOB->alloc that node's own answer or NULL.
 * Only such an answer gives current values. */
size_t cli_gpus_of(const Mu__JobRow *job, Mu__NodeGpuUsage *const *live, struct mu_arena *arena,
		   struct cli_gpu **ret);
/* Writes the member "energy_joules", which is null for 0. */
void cli_energy_json(struct mu_json *j, uint64_t joules);
/* Writes the members of GPU's object. What was not measured is null. */
void cli_gpu_json(struct mu_json *j, const struct cli_gpu *gpu);
/* Writes the member "gpus" from JOB's stored figures. */
void cli_gpu_usage_json(struct mu_json *j, const Mu__JobRow *job, struct mu_arena *arena);
/* Appends GPU's line of the table, or the heading if GPU is NULL. */
void cli_gpu_line(uint32_t job, const struct cli_gpu *gpu, const struct cli_acct_style *style,
		  struct mu_buf *out);

#endif
