/* sched/backfill/other_kinds.c: see other_kinds.h. */
#include "sched/backfill/other_kinds.h"

enum { OTHER_KINDS_MAX = 8 };

/* The first of those with the most CPUs. */
static const struct sch_node *largest_node(const struct sch_placement *p)
{
	const struct sch_node *largest = p->pick->node;

	for (const struct sch_pick *pick = p->pick; pick < p->pick + p->count; pick++)
		if (pick->node->row->cpus > largest->row->cpus)
			largest = pick->node;
	return largest;
}

enum sch_outcome sch__place_on_other_kinds(struct sch_cycle *c, const struct sch_scope *scope,
					   struct sch_placement *p)
{
	MU_CLEANUP(mu_bits_free) struct mu_bits nodes = {0};
	struct sch_scope others = *scope;
	struct sch_placement other = *p;
	enum sch_outcome outcome = SCH_OVER_LIMIT;

	if (scope->rights.goes_first)
		return SCH_OVER_LIMIT;
	mu_bits_copy(&nodes, scope->nodes);
	others.nodes = &nodes;
	for (int tries = 0; outcome == SCH_OVER_LIMIT && tries < OTHER_KINDS_MAX; tries++) {
		mu_bits_andnot(&nodes, &largest_node(&other)->class->nodes);
		outcome = sch__place(c, &others, &other);
	}
	if (outcome != SCH_FITS)
		return SCH_OVER_LIMIT;
	*p = other;
	return SCH_FITS;
}
