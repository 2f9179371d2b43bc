/* proto/value/gpu_condition.h: the four states of a GPU, and the observations that lead to each. */
#ifndef PROTO_VALUE_GPU_CONDITION_H
#define PROTO_VALUE_GPU_CONDITION_H

#include <stdint.h>

/* In all but the first, the node takes no new jobs. Only a broken GPU can end a run. */
enum mu_gpu_state { MU_GPU_HEALTHY, MU_GPU_NOT_READY, MU_GPU_UNOBSERVABLE, MU_GPU_BROKEN };

/* When the node is drained, so that an operator has to resume it. */
enum mu_gpu_drain { MU_GPU_DRAINS_NEVER, MU_GPU_DRAINS_AFTER_GRACE, MU_GPU_DRAINS_AT_ONCE };

enum mu_gpu_condition {
#define MU_GPU_CONDITION(NAME, state, drain, evidence, text, remedy) MU_GPU_##NAME,
#include "proto/value/gpu_conditions.def"
#undef MU_GPU_CONDITION
	MU_GPU_CONDITION_COUNT
};

/* A set of conditions has this bit for each. */
#define MU_GPU_BIT(condition) (UINT32_C(1) << (condition))
_Static_assert(MU_GPU_CONDITION_COUNT <= 32, "a set of conditions must fit in uint32_t");

struct mu_gpu_rule {
	const char *name; /* as muster-agent -G prints it */
	enum mu_gpu_state state;
	enum mu_gpu_drain drain;
	const char *text, *remedy;
};

/* The row of CONDITION. A number that is out of range counts as an error of the driver. */
const struct mu_gpu_rule *mu_gpu_rule(uint32_t condition);

/* The conditions that NAMES lists, such as "XID,LOST" or "ALL". NAMES may be NULL. */
uint32_t mu_gpu_conditions_parse(const char *names);

/* "not ready" */
const char *mu_gpu_state_text(enum mu_gpu_state state);

#endif
