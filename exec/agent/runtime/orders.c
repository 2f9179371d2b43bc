/* exec/agent/runtime/orders.c: see orders.h. */
#include "exec/agent/runtime/orders.h"

bool exe_orders_next_signal(const Mu__AttemptOrder *order, uint64_t *seq, Mu__RunSignal *ret)
{
	if (*seq >= order->signal_seq)
		return false;
	uint64_t later = order->signal_seq - *seq - 1;
	if (later > order->n_earlier_signal)
		later = order->n_earlier_signal;
	*seq = order->signal_seq - later;
	if (later)
		*ret = *order->earlier_signal[order->n_earlier_signal - later];
	else
		*ret = (Mu__RunSignal){.number = order->signal_number,
				       .flags = order->signal_flags,
				       .has_step = order->signal_has_step,
				       .step = order->signal_step,
				       .uid = order->signal_uid};
	return true;
}

static bool unfold(Mu__AttemptOrder *o, struct mu_arena *arena)
{
	enum { NODES_MAX = 1 << 20 };
	uint64_t nodes = 0;
	for (size_t i = 0; i < o->n_alloc_repeat; i++)
		nodes += o->alloc_repeat[i];
	if (o->n_alloc_repeat != o->n_alloc || nodes > NODES_MAX || o->node_index >= nodes || !o->here)
		return false;
	Mu__AllocNode **all = mu_arena_alloc(arena, nodes * sizeof(Mu__AllocNode *)), **next = all;
	for (size_t i = 0; i < o->n_alloc; i++)
		for (uint32_t k = 0; k < o->alloc_repeat[i]; k++)
			*next++ = o->alloc[i];
	all[o->node_index] = o->here;
	o->alloc = all;
	o->n_alloc = nodes;
	return true;
}

bool exe_orders_unfold(Mu__OrderSet *set, struct mu_arena *arena)
{
	for (size_t i = 0; i < set->n_attempt; i++)
		if (set->attempt[i]->n_alloc_repeat && !unfold(set->attempt[i], arena))
			return false;
	return true;
}
