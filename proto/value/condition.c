/* proto/value/condition.c: see condition.h. */
#include "proto/value/condition.h"

#include <stdbool.h>
#include <string.h>
#include <strings.h>

const struct mu_condition_rule *mu_condition_rule(uint32_t condition)
{
	static const struct mu_condition_rule rules[] = {
#define MU_DEVICE_CONDITION(KIND, NAME, state, drain, evidence, text, remedy) \
	{#NAME, MU__CONDITION_KIND__CONDITION_##KIND, MU_DEVICE_##state, MU_DRAINS_##drain, text, remedy},
#include "proto/value/conditions.def"
#undef MU_DEVICE_CONDITION
	};

	return &rules[condition < MU_CONDITION_COUNT ? condition : MU_GPU_DRIVER_ERROR];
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

uint64_t mu_conditions_parse(const char *names)
{
	uint64_t set = 0;

	for (uint32_t i = MU_GPU_NONE + 1; names && i < MU_CONDITION_COUNT; i++)
		if (is_listed(names, "ALL") || is_listed(names, mu_condition_rule(i)->name))
			set |= MU_CONDITION_BIT(i);
	return set;
}

uint64_t mu_conditions_in(enum mu_device_state state)
{
	uint64_t set = 0;

	for (uint32_t i = 0; i < MU_CONDITION_COUNT; i++)
		if (mu_condition_rule(i)->state == state)
			set |= MU_CONDITION_BIT(i);
	return set;
}

enum mu_condition mu_conditions_gravest(uint64_t set)
{
	uint32_t condition = MU_CONDITION_COUNT - 1;

	while (condition && !(set & MU_CONDITION_BIT(condition)))
		condition--;
	return condition;
}

const char *mu_condition_effect(const Mu__NodeRow *node, const Mu__NodeCondition *condition)
{
	bool is_common = node->fabric_outage || node->gpu_fault_is_common;

	/* The fault of a GPU takes the place of a link's, so an outage of the fabric does not shield it. */
	if (condition->kind == MU__CONDITION_KIND__CONDITION_GPU)
		is_common = node->gpu_fault_is_common && !node->fault_is_of_link;
	if (condition->drains && !is_common)
		return "drain";
	return condition->holds ? "hold" : "report";
}

bool mu_node_has_link_fault(const Mu__NodeRow *node)
{
	for (size_t i = 0; i < node->n_condition; i++)
		if (node->condition[i]->holds &&
		    node->condition[i]->kind != MU__CONDITION_KIND__CONDITION_GPU)
			return true;
	return node->fault_is_of_link && node->gpu_hold_bytes;
}

char *mu_condition_text(const Mu__NodeCondition *condition, struct mu_arena *arena)
{
	return mu_arena_printf(arena, "%s: %s", condition->device ? condition->device : "?",
			       condition->detail ? condition->detail : "no details");
}

const char *mu_device_state_text(enum mu_device_state state)
{
	static const char *const texts[] = {[MU_DEVICE_HEALTHY] = "healthy",
					    [MU_DEVICE_NOT_READY] = "not ready",
					    [MU_DEVICE_UNOBSERVABLE] = "cannot be observed",
					    [MU_DEVICE_BROKEN] = "broken"};

	return texts[state];
}
