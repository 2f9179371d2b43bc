/* sched/node/fabric_outage.c: see fabric_outage.h. */
#include "sched/node/fabric_outage.h"

#include <string.h>

#include "proto/config/topology.h"
#include "proto/value/power.h"
#include "sched/fabric_status.h"
#include "sched/node/gpu_fault_row.h"
#include "sched/node/transition.h"
#include "sched/state/conditions.h"
#include "sched/state/work.h"

enum {
	LEAST_NODES = 2,
	MANY_NODES = 8,
	CLUSTER_FRACTION = 5,
	STRAGGLER_SEC = 900 /* by default, the condition of a port that has flapped ends 600 s later */
};

struct group {
	uint32_t nodes, affected;
};

struct survey {
	const struct sch_topology *topology; /* the default one; NULL if it is flat */
	struct group *leaf;		     /* by the leaf's number; 0 is for nodes without one */
	struct group rest;	    /* all nodes, and the affected ones outside the leaves' outages */
	struct mu_bits rest_leaves; /* of those affected ones */
};

static const Mu__NodeCondition *fabric_condition(const Mu__NodeRow *row)
{
	return sch__condition_of(row, MU__CONDITION_KIND__CONDITION_FABRIC);
}

/* A node that was drained earlier says nothing about the others. */
static bool counts(const Mu__NodeRow *row)
{
	bool is_drained = row->flags & (NODE_FLAG_DRAIN | NODE_FLAG_FAIL) && !row->fabric_outage;

	return row->base_state == NODE_IDLE && !(row->flags & MU_NODE_OFF) && !is_drained;
}

static uint32_t leaf_of(const struct survey *s, const struct sch_node *n)
{
	if (!s->topology || s->topology->leaf[n->rank] > s->topology->switch_count)
		return 0;
	return s->topology->leaf[n->rank];
}

static bool leaf_is_out(const struct survey *s, uint32_t leaf)
{
	const struct group *g = &s->leaf[leaf];

	return leaf && g->affected >= LEAST_NODES && g->affected > g->nodes / 2;
}

static bool rest_is_out(const struct survey *s)
{
	const struct group *g = &s->rest;

	return g->affected >= LEAST_NODES &&
	       (g->affected >= MANY_NODES || g->affected * CLUSTER_FRACTION >= g->nodes);
}

static void take_survey(struct sch_ev *ev, struct survey *s)
{
	const struct sch_state *st = ev->st;

	if (st->has_switches && st->topology[0].switch_count)
		s->topology = &st->topology[0];
	uint32_t leaves = 1 + (s->topology ? s->topology->switch_count : 0);

	s->leaf = mu_arena_alloc(ev->arena, leaves * sizeof *s->leaf);
	memset(s->leaf, 0, leaves * sizeof *s->leaf);
	for (uint32_t i = 0; i < st->node_count; i++) {
		const struct sch_node *n = st->node[i];

		if (!counts(n->row))
			continue;
		s->rest.nodes++;
		s->leaf[leaf_of(s, n)].nodes++;
		if (fabric_condition(n->row))
			s->leaf[leaf_of(s, n)].affected++;
	}
	for (uint32_t leaf = 0; leaf < leaves; leaf++) {
		if (!s->leaf[leaf].affected || leaf_is_out(s, leaf))
			continue;
		s->rest.affected += s->leaf[leaf].affected;
		mu_bits_set(&s->rest_leaves, leaf);
	}
}

static bool has_leaves(const struct sch_switch *sw, const struct mu_bits *leaves)
{
	for (uint32_t leaf = mu_bits_next(leaves, 0); leaf != UINT32_MAX;
	     leaf = mu_bits_next(leaves, leaf + 1))
		if (!mu_bits_test(&sw->leaves, leaf))
			return false;
	return true;
}

/* The number of the lowest switch above all of LEAVES, or 0. */
static uint32_t lowest_switch(const struct sch_topology *t, const struct mu_bits *leaves)
{
	uint32_t best = 0;

	for (uint32_t i = 0; t && i < t->switch_count; i++)
		if ((!best || t->switches[i].level < t->switches[best - 1].level) &&
		    has_leaves(&t->switches[i], leaves))
			best = i + 1;
	return best;
}

static const char *switch_name(const struct sch_state *st, uint32_t number)
{
	return number ? mu_topology_at(sch__conf(st), 0).unit[number - 1]->name : NULL;
}

static void enter_outage(struct sch_ev *ev, struct sch_node *n, const char *name)
{
	Mu__NodeRow *row = n->row;

	if (row->fabric_outage && !row->fabric_outage_end_usec && sch__same(row->common_switch, name))
		return;
	sch__work_spend(ev->st, SCH_COST_CHANGE);
	SCH_SET(row, fabric_outage, true);
	SCH_SET(row, fabric_outage_end_usec, 0);
	sch__replace(&row->common_switch, name);
	sch__node_changed(ev->st, n);
}

static void clear_outage(Mu__NodeRow *row)
{
	SCH_SET(row, fabric_outage, false);
	SCH_SET(row, fabric_outage_end_usec, 0);
	sch__replace(&row->common_switch, NULL);
}

/* The others have recovered, and N has not. */
static void await_straggler(struct sch_ev *ev, struct sch_node *n)
{
	Mu__NodeRow *row = n->row;

	if (!row->fabric_outage_end_usec) {
		sch__work_spend(ev->st, SCH_COST_CHANGE);
		SCH_SET(row, fabric_outage_end_usec, ev->now);
		sch__node_changed(ev->st, n);
	}
	int64_t due_usec = row->fabric_outage_end_usec + STRAGGLER_SEC * SCH_USEC;

	if (due_usec > ev->now) {
		sch__gpu_review_at(ev->st, due_usec);
		return;
	}
	sch__work_spend(ev->st, SCH_COST_CHANGE);
	clear_outage(row);
	if (row->fault_is_of_link && sch__lasting_link_condition(row))
		SCH_SET(row, gpu_fault_is_common, false);
	sch__node_changed(ev->st, n);
}

bool sch__fabric_outages_review(struct sch_ev *ev)
{
	struct sch_state *st = ev->st;
	struct survey s = {0};

	take_survey(ev, &s);
	uint32_t rest_switch = rest_is_out(&s) ? lowest_switch(s.topology, &s.rest_leaves) : 0;

	mu_bits_free(&s.rest_leaves);
	for (uint32_t i = 0; i < st->node_count; i++) {
		struct sch_node *n = st->node[i];
		bool is_affected = counts(n->row) && fabric_condition(n->row);

		if (!is_affected && !n->row->fabric_outage)
			continue;
		if (!sch__work_left(st))
			return false;
		if (is_affected && leaf_is_out(&s, leaf_of(&s, n)))
			enter_outage(ev, n, switch_name(st, leaf_of(&s, n)));
		else if (is_affected && rest_is_out(&s))
			enter_outage(ev, n, switch_name(st, rest_switch));
		else if (n->row->fabric_outage)
			await_straggler(ev, n);
	}
	return true;
}

void sch__fabric_outage_follow(struct sch_ev *ev, struct sch_node *n, bool had_condition)
{
	bool has_condition = fabric_condition(n->row) != NULL;

	if (!has_condition)
		clear_outage(n->row);
	if (has_condition != had_condition)
		sch__gpu_review_at(ev->st, ev->now);
}

struct sch_fabric_status sch_fabric_status(const struct sch_state *st)
{
	struct sch_fabric_status status = {0};

	for (uint32_t i = 0; i < st->node_count; i++) {
		const Mu__NodeRow *row = st->node[i]->row;

		if (!row->fabric_outage || row->fabric_outage_end_usec || !fabric_condition(row))
			continue;
		if (!status.node) {
			status.node = row;
			status.condition = fabric_condition(row);
		}
		status.nodes++;
		if (sch__same(row->common_switch, status.node->common_switch))
			status.nodes_of_switch++;
	}
	return status;
}
