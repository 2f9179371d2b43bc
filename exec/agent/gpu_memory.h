/* exec/agent/gpu_memory.h: the host's memory, without that of its GPUs (exec/hardware/gpu_numa.h). */
#ifndef EXEC_AGENT_GPU_MEMORY_H
#define EXEC_AGENT_GPU_MEMORY_H

#include "exec/agent/runtime/agent.h"

/* Lowers the inventory of a node without RealMemory to the figure that slurmd -C prints. On a host whose memory may be
 * on GPUs, it blocks for a scan. That runs in a child process, so that the agent keeps no GPU open. */
void gpu_memory_subtract(struct agent *a);

#endif
