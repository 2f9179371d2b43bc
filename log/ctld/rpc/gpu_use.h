/* log/ctld/rpc/gpu_use.h: what running jobs do with their GPUs now. Only the leader hears the samples of all nodes. */
#ifndef LOG_CTLD_RPC_GPU_USE_H
#define LOG_CTLD_RPC_GPU_USE_H

#include "log/ctld/runtime/req.h"

/* Answers and frees REQ, a GpuUseAsk. The work is bounded: jobs beyond that bound are left out. Core thread. */
void ctl_gpu_use(struct ctl *c, struct ctl_req *req);

#endif
