/* exec/agent/condition_list.h: the conditions of this node's GPUs and links, as they go into its registration. */
#ifndef EXEC_AGENT_CONDITION_LIST_H
#define EXEC_AGENT_CONDITION_LIST_H

#include <stdbool.h>

#include "proto/value/condition.h"

struct condition_list {
	struct mu_arena *arena;
	Mu__NodeCondition **condition;
	size_t count;
};

/* Copies the texts. In a full list, one that holds the node replaces one that does not. */
void condition_list_add(struct condition_list *list, enum mu_condition condition, const char *device,
			const char *detail, bool holds, bool drains);

#endif
