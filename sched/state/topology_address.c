/* sched/state/topology_address.c: see topology_address.h. */
#include "sched/state/topology_address.h"

#include "proto/config/topology.h"
#include "proto/value/hostlist.h"
#include "sched/state/topology.h"

/* The indexes of the switches that have LEAF below them, or are LEAF. Returns their number. */
static size_t find_ancestors(const struct sch_topology *t, uint32_t leaf, struct mu_buf *ret_indexes)
{
	uint32_t own = leaf - 1;

	mu_buf_add(ret_indexes, &own, sizeof(own));
	for (uint32_t i = 0; t->switches[own].below && i < t->switch_count; i++)
		if (t->switches[i].level && mu_bits_test(&t->switches[i].leaves, leaf))
			mu_buf_add(ret_indexes, &i, sizeof(i));
	return ret_indexes->len / sizeof(uint32_t);
}

void sch__topology_order(const struct sch_state *st, const struct sch_job *j, const struct sch_node *n,
			 Mu__AttemptOrder *order, struct mu_arena *arena)
{
	if (!st->has_switches || !j->partition)
		return;
	const struct sch_part *p = sch__part(st, j->partition->text);
	const struct sch_topology *t = p ? sch__topology(st, p) : &st->topology[0];

	if (!t->switch_count || t->leaf[n->rank] > t->switch_count)
		return;
	MU_CLEANUP(mu_buf_free) struct mu_buf indexes = {0}, address = {0}, pattern = {0};
	Mu__TopologyConf conf = mu_topology_at(sch__conf(st), (size_t)(t - st->topology));
	size_t count = find_ancestors(t, t->leaf[n->rank], &indexes);
	const uint32_t *ancestor = (const uint32_t *)indexes.data;
	const char **names = (const char **)mu_arena_alloc(arena, count * sizeof(*names));

	for (uint32_t level = SCH_SWITCH_LEVELS + 1; level-- > 0;) {
		size_t found = 0;

		for (size_t i = 0; i < count; i++)
			if (t->switches[ancestor[i]].level == level && conf.unit[ancestor[i]]->name)
				names[found++] = conf.unit[ancestor[i]]->name;
		if (!found)
			continue;
		mu_hostlist_fold(names, found, &address);
		mu_buf_str(&address, ".");
		mu_buf_str(&pattern, t->blocks ? "block." : "switch.");
	}
	if (!address.len)
		return;
	order->topology_addr = mu_arena_strdup(arena, (const char *)address.data);
	order->topology_pattern = mu_arena_strdup(arena, (const char *)pattern.data);
}
