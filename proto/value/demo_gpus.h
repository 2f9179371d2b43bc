/* proto/value/demo_gpus.h: the generated GPU utilization of the demo's jobs, for its week of history and for its
 * simulated nodes. Batch jobs keep their GPUs busy, and other allocations leave them idle. Pure. */
#ifndef PROTO_VALUE_DEMO_GPUS_H
#define PROTO_VALUE_DEMO_GPUS_H

#include <stdbool.h>

#include "proto/base/arena.h"
#include "proto/schema/rows.pb-c.h"

enum { MU_DEMO_GPUS_MAX = 16 };

/* A run's part on one node. */
struct mu_demo_run {
	uint32_t job;
	bool is_batch;
	int64_t start_usec;
	uint32_t gpu[MU_DEMO_GPUS_MAX], gpu_count;
};

struct mu_demo_run mu_demo_run(uint32_t job, bool is_batch, int64_t start_usec, const Mu__AllocNode *alloc);

/* What the node reports at NOW_USEC, in ARENA. NULL if the run has no GPU there. */
Mu__NodeGpuUsage *mu_demo_gpu_usage(const struct mu_demo_run *run, int64_t now_usec, struct mu_arena *arena);

#endif
