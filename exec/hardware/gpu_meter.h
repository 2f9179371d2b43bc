/* exec/hardware/gpu_meter.h: sums up the samples of one run's GPUs on one node, and paces the reports. Pure.
 *
 * A series has a fixed number of points. When it is full, neighbors are merged and the interval doubles. */
#ifndef EXEC_HARDWARE_GPU_METER_H
#define EXEC_HARDWARE_GPU_METER_H

#include <stdbool.h>

#include "exec/common/gpu.pb-c.h"
#include "exec/common/shepherd.pb-c.h"
#include "proto/base/arena.h"

struct gpu_reading {
	uint32_t percent, mem_mib;
	bool has_percent, has_memory;
	bool failed; /* if it is not measured for that reason, --gpu-idle takes it as idle */
};

/* A meter for the COUNT > 0 GPUs in INDEX, from ARENA. A job of many NODES gets fewer points. */
Mu__GpuMeter *gpu_meter_new(const uint32_t *index, size_t count, size_t nodes, int64_t start_usec,
			    struct mu_arena *arena);
/* Takes one reading for each GPU, SEC after the run's start. A long time since the last one stays unmeasured. */
void gpu_meter_add(Mu__GpuMeter *m, uint32_t sec, const struct gpu_reading *reading);
/* Takes a READING of the energy counter of the GPU with INDEX, if M has that GPU. ARENA is M's.
 * True: M must be saved now, because counting goes on from a new base. */
bool gpu_meter_add_energy(Mu__GpuMeter *m, uint32_t index, const Mu__GpuEnergy *reading,
			  struct mu_arena *arena);
/* The millijoules so far of the whole GPUs that STEP has. M may be NULL. */
uint64_t gpu_meter_step_energy(const Mu__GpuMeter *m, const Mu__StepOrder *step);
/* The longest time for which one of the GPUs has now been idle. Unless that is 0, *RET_INDEX is the GPU's index. */
uint32_t gpu_meter_longest_idle_sec(const Mu__GpuMeter *m, uint32_t *ret_index);
/* A copy of the figures as of SEC, with the series, from ARENA. */
Mu__NodeGpuUsage *gpu_meter_read(const Mu__GpuMeter *m, uint32_t sec, struct mu_arena *arena);

/* What a node's periodic reports may add to the log: 24 kB a day, however many jobs it runs. Zero-initialize. */
struct gpu_budget {
	int64_t repaid_sec; /* on the clock of NOW_SEC */
};

/* Whether M has enough news for a periodic report, and B allows one. */
bool gpu_meter_is_due(const Mu__GpuMeter *m, const struct gpu_budget *b, int64_t now_sec);
/* Reads M for a report, which is charged to B. */
Mu__NodeGpuUsage *gpu_meter_report(Mu__GpuMeter *m, struct gpu_budget *b, int64_t now_sec,
				   struct mu_arena *arena);

#endif
