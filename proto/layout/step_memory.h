/* proto/layout/step_memory.h: the memory of a step that has no memory option. Pure. */
#ifndef PROTO_LAYOUT_STEP_MEMORY_H
#define PROTO_LAYOUT_STEP_MEMORY_H

#include "proto/schema/orders.pb-c.h"
#include "proto/schema/wire.pb-c.h"

/* At most one amount is not 0. If all are 0, the step shares the job's memory and holds none of it. */
struct mu_step_memory {
	uint64_t node_mib, cpu_mib, gpu_mib;
};

/* What ASK inherits in JOB: the amount in its SLURM_MEM_PER_ variable, which a script may have changed or unset. */
struct mu_step_memory mu_step_memory_inherited(const Mu__StepAsk *ask, const Mu__AttemptOrder *job);

#endif
