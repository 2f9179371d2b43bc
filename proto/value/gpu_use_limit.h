/* proto/value/gpu_use_limit.h: how many jobs, and how many nodes, one GpuUseAsk may name. The leader ignores the rest. */
#ifndef PROTO_VALUE_GPU_USE_LIMIT_H
#define PROTO_VALUE_GPU_USE_LIMIT_H

enum { MU_GPU_USE_ASKED_MAX = 10000 };

#endif
