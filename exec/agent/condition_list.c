/* exec/agent/condition_list.c: see condition_list.h. */
#include "exec/agent/condition_list.h"

#include "proto/schema/message_new.h"

/* MU_NODE_CONDITIONS_MAX if there is none. */
static size_t find_slot(struct condition_list *list, bool holds)
{
	size_t at = 0;

	if (list->count < MU_NODE_CONDITIONS_MAX)
		return list->count++;
	while (at < MU_NODE_CONDITIONS_MAX && (!holds || list->condition[at]->holds))
		at++;
	return at;
}

void condition_list_add(struct condition_list *list, enum mu_condition condition, const char *device,
			const char *detail, bool holds, bool drains)
{
	if (!list->condition)
		list->condition = (Mu__NodeCondition **)mu_arena_alloc(list->arena, MU_NODE_CONDITIONS_MAX *
											sizeof(void *));
	size_t at = find_slot(list, holds);

	if (at == MU_NODE_CONDITIONS_MAX)
		return;
	Mu__NodeCondition *c = list->condition[at] =
	    mu_message_new(&mu__node_condition__descriptor, list->arena);

	c->name = (char *)mu_condition_rule(condition)->name;
	c->has_kind = true;
	c->kind = mu_condition_rule(condition)->kind;
	c->device = mu_arena_strdup(list->arena, device);
	c->detail = mu_arena_strdup(list->arena, detail);
	c->has_holds = c->holds = holds;
	c->has_drains = c->drains = drains;
}
