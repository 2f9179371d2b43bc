/* exec/agent/launch/run_health.c: see run_health.h. */
#include "exec/agent/launch/run_health.h"

#include "exec/agent/launch/agent_prog.h"
#include "exec/agent/runtime/attempt_record.h"
#include "exec/hardware/gres.h"
#include "log/os/diag.h"
#include "proto/config/conf.h"
#include "proto/layout/step_gres.h"
#include "proto/value/states.h"

bool run_health_start(struct agent *a, struct agent_attempt *t)
{
	const char *program = mu_conf_HealthCheckProgram(a->live);
	bool by_itself = t->record->end_cause == END_NONE || t->record->end_cause == END_JOB_OVER;
	bool has_failed = by_itself && (t->codes.exit_code || t->codes.exit_signal);
	bool is_wanted = t->record->check_health || (t->order->check_after_failure && has_failed);
	struct mu_err err = {0};

	if (!is_wanted || !*program || t->record->health_checked || t->record->drain)
		return false;
	if (agent_prog_start(a, AGENT_HEALTH, t, program, &t->prog_running, &err))
		diag_error("job %u: %s", t->order->job, err.text);
	if (t->prog_running) {
		t->phase = EXE_ENDING;
		t->force_boot_usec = INT64_MAX;
	}
	return t->prog_running;
}

void run_health_ended(struct agent *a, struct agent_attempt *t, bool passed)
{
	a->health_passed = a->health_passed || passed;
	if (!t) {
		a->health_failed = a->health_failed || !passed;
		a->health_running = false;
		return;
	}
	/* Slurm ignores the exit code, so some programs never exit with 0. Those have to drain the node themselves. */
	if (!passed && (a->health_passed || !a->health_failed))
		t->record->drain = "HealthCheckProgram error";
	t->prog_running = false;
	t->record->has_health_checked = t->record->health_checked = true;
	agent_attempt_save(t, false);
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
