/* cli/client/gpu_use.h: what running jobs do with their GPUs now. */
#ifndef CLI_CLIENT_GPU_USE_H
#define CLI_CLIENT_GPU_USE_H

#include "cli/client/cli.h"

/* Asks the leader about running jobs. The result is in C's arena, in the order of JOB. It leaves out the jobs that
 * are not measured or are private, and is empty for a moment in the past. Blocks. */
int cli_gpu_use(struct cli *c, const uint32_t *job, size_t count, Mu__JobGpuUse ***ret, size_t *ret_count);
/* The same for all jobs on each of at most MU_GPU_USE_ASKED_MAX nodes. */
int cli_node_gpu_use(struct cli *c, char **node, size_t count, Mu__JobGpuUse ***ret, size_t *ret_count);

#endif
