/* exec/agent/launch/run_energy.h: charges the energy of GPUs to the runs that hold them, and tells their steps. */
#ifndef EXEC_AGENT_LAUNCH_RUN_ENERGY_H
#define EXEC_AGENT_LAUNCH_RUN_ENERGY_H

#include "exec/agent/runtime/agent.h"
#include "exec/common/gpu.pb-c.h"

struct unit_energy {
	const struct exe_unit *unit;
	const Mu__GpuEnergy *reading;
};

/* Takes the COUNT readings of one report. */
void run_energy_charge(struct agent *a, const struct unit_energy *readings, size_t count);

#endif
