/* proto/layout/step_cpus.h: which of a job's CPUs on one node a step gets. Pure.
 * Where the job holds whole cores of several threads (AllocNode.threads_per_core), so does each step. */
#ifndef PROTO_LAYOUT_STEP_CPUS_H
#define PROTO_LAYOUT_STEP_CPUS_H

#include "proto/base/bits.h"
#include "proto/schema/rows.pb-c.h"

struct mu_step_cpus_request {
	uint32_t cpus;		/* usable ones, in all */
	uint32_t cpus_per_task; /* at least 1 */
	uint32_t threads;	/* usable threads of each core; 0: all */
	uint32_t cores;		/* at least so many */
	bool fill_sockets;	/* otherwise each task comes from the next socket */
	const uint32_t *gpu;	/* indexes of the step's GPUs; the cores near them come first */
	uint32_t gpu_count;
};

/* How many of CPUS, which are CPUs of NODE, a step with THREADS threads per core can use. */
uint32_t mu_step_cpus_usable(const Mu__AllocNode *node, const struct mu_bits *cpus, uint32_t threads);

/* Moves from FREE to RET the fewest cores that meet REQUEST, or all if they are too few. */
void mu_step_cpus_take(const Mu__AllocNode *node, const struct mu_step_cpus_request *request,
		       struct mu_bits *free, struct mu_bits *ret);

#endif
