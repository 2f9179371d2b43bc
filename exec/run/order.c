/* exec/run/order.c: see order.h. */
#include "exec/run/order.h"

#include "proto/schema/assign.h"
#include "proto/value/spec_hints.h"

#define TAKE_VALUE(to, from, field) ((to)->has_##field = (from)->has_##field, (to)->field = (from)->field)
#define TAKE_LIST(to, from, field) ((to)->n_##field = (from)->n_##field, (to)->field = (from)->field)

Mu__AttemptOrder *run_order_copy(const Mu__AttemptOrder *order, struct mu_arena *arena)
{
	Mu__AttemptOrder source = *order, *copy = mu_arena_alloc(arena, sizeof *copy);
	Mu__JobSpec spec = MU__JOB_SPEC__INIT;

	if (order->spec)
		spec = mu_spec_from_hints(order->spec);
	source.spec = &spec;
	mu__attempt_order__init(copy);
	(void)mu_pb_assign(&copy->base, &source.base, arena);
	return copy;
}

/* An allocation can only shrink, and this node's share of it never changes. */
static void keep_allocation(Mu__AttemptOrder *next, const Mu__AttemptOrder *held)
{
	next->here = held->here;
	TAKE_LIST(next, held, het);
	if (next->n_alloc && next->n_alloc < held->n_alloc)
		return;
	TAKE_VALUE(next, held, batch_host);
	TAKE_LIST(next, held, alloc);
	TAKE_LIST(next, held, alloc_repeat);
	TAKE_LIST(next, held, peer);
	TAKE_VALUE(next, held, node_index);
	TAKE_VALUE(next, held, ntasks);
	next->node_list = held->node_list;
}

/* The controllers look up the user's groups for every order, and set wait_nodes again while they do. */
static void keep_groups(Mu__AttemptOrder *next, const Mu__AttemptOrder *held)
{
	TAKE_VALUE(next, held, wait_nodes);
	TAKE_VALUE(next, held, node_groups);
	TAKE_VALUE(next, held, identity);
	TAKE_VALUE(next, held, gid);
	TAKE_LIST(next, held, groups);
	next->group = held->group;
}

/* The order for a run that was given up, or has left this node, has nothing but its end. */
static bool update_end(Mu__AttemptOrder *held, const Mu__AttemptOrder *latest, struct mu_arena *arena)
{
	Mu__AttemptOrder next = *held;

	TAKE_VALUE(&next, latest, phase);
	TAKE_VALUE(&next, latest, end_cause);
	TAKE_VALUE(&next, latest, end_by_uid);
	TAKE_VALUE(&next, latest, waived);
	next.failed_node = latest->failed_node;
	return mu_pb_assign(&held->base, &next.base, arena);
}

bool run_order_update(Mu__AttemptOrder *held, const Mu__AttemptOrder *latest, struct mu_arena *arena)
{
	if (!latest->spec)
		return update_end(held, latest, arena);
	Mu__AttemptOrder next = *latest;
	Mu__JobSpec spec = mu_spec_from_hints(latest->spec);

	next.spec = &spec;
	keep_allocation(&next, held);
	if (!held->wait_nodes)
		keep_groups(&next, held);
	return mu_pb_assign(&held->base, &next.base, arena);
}
