/* proto/value/gpu_condition.c: see gpu_condition.h. */
#include "proto/value/gpu_condition.h"

#include <stdbool.h>
#include <string.h>
#include <strings.h>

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

static bool is_listed(const char *list, const char *name)
{
	for (const char *p = list; *p; p += strspn(p, ",")) {
		size_t length = strcspn(p, ",");

		if (length == strlen(name) && strncasecmp(p, name, length) == 0)
			return true;
		p += length;
	}
	return false;
}

uint32_t mu_gpu_conditions_parse(const char *names)
{
	uint32_t set = 0;

	for (uint32_t i = MU_GPU_NONE + 1; names && i < MU_GPU_CONDITION_COUNT; i++)
		if (is_listed(names, "ALL") || is_listed(names, mu_gpu_rule(i)->name))
			set |= MU_GPU_BIT(i);
	return set;
}

const char *mu_gpu_state_text(enum mu_gpu_state state)
{
	static const char *const texts[] = {[MU_GPU_HEALTHY] = "healthy",
					    [MU_GPU_NOT_READY] = "not ready",
					    [MU_GPU_UNOBSERVABLE] = "cannot be observed",
					    [MU_GPU_BROKEN] = "broken"};

	return texts[state];
}
