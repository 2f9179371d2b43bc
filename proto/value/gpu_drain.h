/* proto/value/gpu_drain.h: the GPUs of a node's row that an operator has drained. Pure. */
#ifndef PROTO_VALUE_GPU_DRAIN_H
#define PROTO_VALUE_GPU_DRAIN_H

#include "proto/base/arena.h"
#include "proto/schema/rows.pb-c.h"

/* NodeUpdate.state of a request with GPUs. */
#define MU_DRAIN_GPUS "DRAIN_GPUS"
#define MU_RESUME_GPUS "RESUME_GPUS"

/* The drain of the GPU with that INDEX, or NULL. */
const Mu__GpuDrain *mu_gpu_drain_of(const Mu__NodeRow *node, uint32_t index);
/* The entry that has the GPU with that INDEX, or NULL. A drain outlasts the absence of its GPU. */
const Mu__GresHave *mu_gpu_entry_of(const Mu__NodeRow *node, uint32_t index);
/* Appends "GPU 0,5 drained: REASON" to the reason of COPY, a row that is only shown. */
void mu_gpu_drains_show(Mu__NodeRow *copy, struct mu_arena *arena);

#endif
