/* proto/value/run_cause.h: why a run of a job ended. Pure. */
#ifndef PROTO_VALUE_RUN_CAUSE_H
#define PROTO_VALUE_RUN_CAUSE_H

#include "proto/base/arena.h"
#include "proto/schema/rows.pb-c.h"

enum mu_run_cause {
	MU_RUN_NODE_FAULT,
	MU_RUN_GPU_FAULT,
	MU_RUN_LINK_FAULT,
	MU_RUN_HEALTH_CHECK,
	MU_RUN_PREEMPTION,
	MU_RUN_HANG,
	MU_RUN_INTERRUPTIONS, /* the number of those above, which the owner did not ask for */
	MU_RUN_ACTIVE = MU_RUN_INTERRUPTIONS,
	MU_RUN_COMPLETED,
	MU_RUN_FAILED,
	MU_RUN_OUT_OF_MEMORY,
	MU_RUN_TIME_LIMIT,
	MU_RUN_DEADLINE,
	MU_RUN_CANCELLED,
	MU_RUN_REQUEUED,
};

/* A job that requeues itself during its grace time counts as preempted. */
uint32_t mu_run_end_state(uint32_t state, int64_t preempt_end_usec);

/* STATE is the one in which the run ended, or its present one. FAULT may be NULL. */
enum mu_run_cause mu_run_cause(uint32_t state, const Mu__RunFault *fault);

/* For JSON and tables: "gpu_fault". */
const char *mu_run_cause_name(enum mu_run_cause cause);

/* "GPU 0 of node n2 failed (Xid 79)". The cluster state stores these texts, so a change needs a feature version. */
const char *mu_run_fault_text(const Mu__RunFault *fault, struct mu_arena *arena);
const char *mu_run_cause_text(uint32_t state, const Mu__RunFault *fault, const char *failed_node,
			      struct mu_arena *arena);

/* Whether CAUSE is what the run's RunFault describes. */
static inline int mu_run_cause_is_fault(enum mu_run_cause cause)
{
	return cause == MU_RUN_GPU_FAULT || cause == MU_RUN_LINK_FAULT || cause == MU_RUN_HEALTH_CHECK ||
	       cause == MU_RUN_HANG;
}

#endif
