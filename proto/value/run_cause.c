/* proto/value/run_cause.c: see run_cause.h. */
#include "proto/value/run_cause.h"

#include "proto/value/states.h"

static const struct {
	const char *name, *text;
} causes[] = {
    [MU_RUN_NODE_FAULT] = {"node_fault", "a node failed"},
    [MU_RUN_GPU_FAULT] = {"gpu_fault", "a GPU failed"},
    [MU_RUN_LINK_FAULT] = {"link_fault", "a link failed"},
    [MU_RUN_HEALTH_CHECK] = {"health_check", "a health check failed"},
    [MU_RUN_PREEMPTION] = {"preemption", "preempted"},
    [MU_RUN_HANG] = {"hang", "hung"},
    [MU_RUN_ACTIVE] = {"none", "has not ended"},
    [MU_RUN_COMPLETED] = {"completed", "completed"},
    [MU_RUN_FAILED] = {"failed", "failed"},
    [MU_RUN_OUT_OF_MEMORY] = {"out_of_memory", "ran out of memory"},
    [MU_RUN_TIME_LIMIT] = {"time_limit", "reached its time limit"},
    [MU_RUN_DEADLINE] = {"deadline", "reached its deadline"},
    [MU_RUN_CANCELLED] = {"cancelled", "cancelled"},
    [MU_RUN_REQUEUED] = {"requeued", "requeued on request"},
};

uint32_t mu_run_end_state(uint32_t state, int64_t preempt_end_usec)
{
	return state == JOB_REQUEUED && preempt_end_usec ? JOB_PREEMPTED : state;
}

static enum mu_run_cause cause_of_state(uint32_t state)
{
	switch (state) {
	case JOB_NODE_FAIL:
	case JOB_BOOT_FAIL:
		return MU_RUN_NODE_FAULT;
	case JOB_PREEMPTED:
		return MU_RUN_PREEMPTION;
	case JOB_COMPLETED:
		return MU_RUN_COMPLETED;
	case JOB_OUT_OF_MEMORY:
		return MU_RUN_OUT_OF_MEMORY;
	case JOB_TIMEOUT:
		return MU_RUN_TIME_LIMIT;
	case JOB_DEADLINE:
		return MU_RUN_DEADLINE;
	case JOB_CANCELLED:
		return MU_RUN_CANCELLED;
	case JOB_REQUEUED:
		return MU_RUN_REQUEUED;
	default:
		return mu_job_state_ended(state) ? MU_RUN_FAILED : MU_RUN_ACTIVE;
	}
}

enum mu_run_cause mu_run_cause(uint32_t state, const Mu__RunFault *fault)
{
	bool broke = state == JOB_FAILED || state == JOB_REQUEUED;

	if (fault && fault->kind == MU__FAULT_KIND__FAULT_HANG)
		return broke ? MU_RUN_HANG : cause_of_state(state);
	if (fault && fault->kind == MU__FAULT_KIND__FAULT_LINK && (broke || state == JOB_NODE_FAIL))
		return MU_RUN_LINK_FAULT;
	if (fault && (broke || state == JOB_NODE_FAIL))
		return fault->kind == MU__FAULT_KIND__FAULT_GPU ? MU_RUN_GPU_FAULT : MU_RUN_HEALTH_CHECK;
	return cause_of_state(state);
}

const char *mu_run_cause_name(enum mu_run_cause cause)
{
	return causes[cause].name;
}

const char *mu_run_fault_text(const Mu__RunFault *fault, struct mu_arena *arena)
{
	const char *node = fault->node ? fault->node : "?",
		   *detail = fault->detail ? fault->detail : "no details";

	if (fault->kind == MU__FAULT_KIND__FAULT_GPU)
		return mu_arena_printf(arena, "GPU %u of node %s failed (%s)", fault->gpu, node, detail);
	if (fault->kind == MU__FAULT_KIND__FAULT_LINK)
		return mu_arena_printf(arena, "a link of node %s failed (%s)", node, detail);
	if (fault->kind == MU__FAULT_KIND__FAULT_HANG)
		return mu_arena_printf(arena, "hung (%s)", detail);
	return mu_arena_printf(arena, "node %s failed its health check (%s)", node, detail);
}

const char *mu_run_cause_text(uint32_t state, const Mu__RunFault *fault, const char *failed_node,
			      struct mu_arena *arena)
{
	enum mu_run_cause cause = mu_run_cause(state, fault);

	if (fault && mu_run_cause_is_fault(cause))
		return mu_run_fault_text(fault, arena);
	if (cause == MU_RUN_NODE_FAULT && failed_node)
		return mu_arena_printf(arena, "node %s failed", failed_node);
	return causes[cause].text;
}
