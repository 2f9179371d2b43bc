/* exec/agent/launch/run_energy.h: charges the energy of GPUs to the runs that hold them, and tells their steps. */
#ifndef EXEC_AGENT_LAUNCH_RUN_ENERGY_H
#define EXEC_AGENT_LAUNCH_RUN_ENERGY_H

#include "exec/agent/runtime/feature_version.h"
#include "exec/common/gpu.pb-c.h"
#include "proto/config/energy.h"

static inline bool agent_gathers_energy(const struct agent *a)
{
	return mu_conf_gathers_energy(a->live) && !agent_predates(a, SCH_LEVEL_GPU_ENERGY);
}

struct unit_energy {
	const struct exe_unit *unit;
	const Mu__GpuEnergy *reading;
};

/* Takes the COUNT readings of one report. */
void run_energy_charge(struct agent *a, const struct unit_energy *readings, size_t count);

#endif
