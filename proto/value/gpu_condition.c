/* proto/value/gpu_condition.c: see gpu_condition.h. */
#include "proto/value/gpu_condition.h"

const struct mu_gpu_rule *mu_gpu_rule(uint32_t condition)
{
	static const struct mu_gpu_rule rules[] = {
#define MU_GPU_CONDITION(NAME, state, drain, evidence, text, remedy) \
	{#NAME, MU_GPU_##state, MU_GPU_DRAINS_##drain, text, remedy},
#include "proto/value/gpu_conditions.def"
#undef MU_GPU_CONDITION
	};

	return &rules[condition < MU_GPU_CONDITION_COUNT ? condition : MU_GPU_DRIVER_ERROR];
}

const char *mu_gpu_state_text(enum mu_gpu_state state)
{
	static const char *const texts[] = {[MU_GPU_HEALTHY] = "healthy",
					    [MU_GPU_NOT_READY] = "not ready",
					    [MU_GPU_UNOBSERVABLE] = "cannot be observed",
					    [MU_GPU_BROKEN] = "broken"};

	return texts[state];
}
