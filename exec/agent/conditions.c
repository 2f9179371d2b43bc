/* exec/agent/conditions.c: see conditions.h. */
#include "exec/agent/conditions.h"

#include <string.h>

#include "exec/agent/agent_gpu.h"
#include "exec/agent/link_watch.h"
#include "proto/schema/pb.h"

static struct mu_buf last_packed;

static struct condition_list list_all(const struct agent *a, struct mu_arena *arena)
{
	struct condition_list list = {.arena = arena};

	link_watch_list(&list); /* First, because each of many MIG instances can have the same condition. */
	if (agent_gpu_health(a))
		gpu_health_list(a, agent_gpu_health(a), &list);
	return list;
}

void conditions_review(struct agent *a)
{
	MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};
	MU_CLEANUP(mu_buf_free) struct mu_buf packed = {0};
	struct condition_list list = list_all(a, &arena);

	for (size_t i = 0; i < list.count; i++)
		mu_pb_pack(&list.condition[i]->base, &packed);
	if (packed.len == last_packed.len &&
	    (!packed.len || memcmp(packed.data, last_packed.data, packed.len) == 0))
		return;
	mu_buf_reset(&last_packed);
	mu_buf_add(&last_packed, packed.data, packed.len);
	a->gpu.changed = true;
}

void conditions_describe(const struct agent *a, struct mu_arena *arena, Mu__NodeRegistered *registration)
{
	struct condition_list list = list_all(a, arena);

	registration->condition = list.condition;
	registration->n_condition = list.count;
	agent_gpu_describe(a, registration);
	/* Below feature version 9 the list is dropped, and this alone holds the node. */
	if (!registration->gpu_wait)
		registration->gpu_wait = link_watch_reason(arena);
}
