/* exec/hardware/gpu_numa.h: GPU memory that the host sees as NUMA nodes, as on Grace Hopper and Blackwell. */
#ifndef EXEC_HARDWARE_GPU_NUMA_H
#define EXEC_HARDWARE_GPU_NUMA_H

#include "exec/hardware/inventory.h"

/* The cpuset.mems of a job that has GOT, from ARENA: all nodes but those of the other GPUs. NULL: all. */
const char *exe_gpu_numa_mems(const struct exe_inventory *inv, Mu__GresGot *const *got, size_t got_count,
			      struct mu_arena *arena);
/* Whether any of the host's memory could be on GPUs: it has a NUMA node without CPUs. */
bool exe_gpu_numa_is_possible(void);
/* The part of the host's memory that is on CARDS. */
uint64_t exe_gpu_numa_mib(const Mu__GpuReport *cards);

#endif
