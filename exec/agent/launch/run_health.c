/* exec/agent/launch/run_health.c: see run_health.h. */
#include "exec/agent/launch/run_health.h"

#include "exec/hardware/gres.h"
#include "proto/layout/step_gres.h"

bool run_health_judge(struct agent *a, bool passed)
{
	a->health_passed = a->health_passed || passed;
	/* Slurm ignores the exit code, so some programs never exit with 0. Those have to drain the node themselves. */
	return passed || (a->health_failed && !a->health_passed);
}

void run_health_periodic_ended(struct agent *a, bool passed)
{
	a->health_passed = a->health_passed || passed;
	a->health_failed = a->health_failed || !passed;
	a->health_running = false;
}

Mu__RunFault *run_health_gpu_fault(struct agent *a, struct agent_attempt *t)
{
	const Mu__AllocNode *here = t->order->here;
	uint32_t index[EXE_GRES_UNITS_MAX];
	uint32_t count =
	    here ? mu_step_gres_gpu_indexes(here->gres, here->n_gres, index, EXE_GRES_UNITS_MAX) : 0;

	for (uint32_t i = 0; i < count; i++) {
		const struct exe_unit *unit = exe_inventory_unit(&a->inventory, "gpu", index[i]);
		Mu__RunFault fault = MU__RUN_FAULT__INIT;

		if (!unit || !unit->row || !unit->row->fault)
			continue;
		fault.has_kind = fault.has_gpu = true;
		fault.kind = MU__FAULT_KIND__FAULT_GPU;
		fault.node = (char *)a->node;
		fault.gpu = index[i];
		fault.detail = mu_arena_strdup(&t->arena, unit->row->fault);
		return mu_arena_dup(&t->arena, &fault, sizeof fault);
	}
	return NULL;
}
