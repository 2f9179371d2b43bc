/* exec/hardware/gpu_host.h: what NVIDIA's GPUs require of their host, besides the driver. */
#ifndef EXEC_HARDWARE_GPU_HOST_H
#define EXEC_HARDWARE_GPU_HOST_H

#include "exec/hardware/gpu.h"

/* Sets the warnings of FOUND, a scan, from ARENA. ROOT is put before /dev and /proc. */
void exe_gpu_check_host(const char *root, struct mu_arena *arena, Mu__GpuReport *found);

#endif
