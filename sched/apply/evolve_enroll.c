/* sched/apply/evolve_enroll.c: applies NodeEnrolled, which sets or removes the key of a node. */
#include "sched/apply/evolve_cluster.h"
#include "sched/apply/evolve_node.h"
#include "sched/job/errand.h"
#include "sched/node/transition.h"
#include "sched/policy/dynamic_nodes.h"
#include "sched/policy/enroll.h"
#include "sched/record/handlers.h"
#include "sched/record/state.h"
#include "sched/sched.h"

/* A container has the boot ID of its host, so the new key is the only sign that the node has lost its jobs. They are
 * released before the new agent can see them in its orders. */
static void await_new_agent(struct sch_ev *ev, struct sch_node *n)
{
	Mu__NodeRow *row = n->row;
	if (!row->boot_id.len)
		return;
	SCH_SET(row, replaced, true);
	if (!(row->flags & MU_NODE_OFF) && row->base_state != NODE_FUTURE) {
		row->flags |= NODE_FLAG_NO_RESPOND;
		if (!row->heard_usec)
			row->heard_usec = ev->now;
	}
	sch__node_changed(ev->st, n);
	sch__node_release_all(ev, n);
	sch__errands_move(ev, row->name);
}

int sch__evolve_node_enrolled(struct sch_ev *ev)
{
	const Mu__NodeEnrolled *e = ev->event->node_enrolled;
	struct sch_state *st = ev->st;
	struct sch_key_rec *k = e->node ? mu_map_get_str(&st->node_key, e->node) : NULL;
	if (!ev->author->operator_)
		return sch__refuse(&ev->err, MU_EPERM);
	if (!e->node || !*e->node || strlen(e->node) > SCH_KEY_MAX || (e->remove && !k) ||
	    (!e->remove && e->public_key.len != 32))
		return sch__refuse(&ev->err, e->node && !e->remove && *e->node ? MU_EINVAL : MU_ENODENAME);
	int rc = sch__since(st, SCH_LEVEL_ENROLL) ? sch__enroll_check(st, ev->event, &ev->err) : 0;
	bool replaces_agent = sch__enroll_replaces_agent(st, e);
	if (!rc && replaces_agent)
		rc = sch__enroll_check_replacement(st, ev->event, ev->now, &ev->err);
	Mu__NodeConf *definition = NULL;
	if (!rc)
		rc = sch__dynamic_redefinition(st, e, ev->arena, &definition, &ev->err);
	if (!rc && definition)
		rc = sch__node_check_hardware(sch_level(st), definition, &ev->err);
	if (rc)
		return rc;
	struct sch_node *n = sch__node(st, e->node);
	if (replaces_agent)
		await_new_agent(ev, n);
	/* Jobs that wait for the node to boot were placed by its present definition. */
	if (definition && !n->hold_count)
		sch__node_redefine(ev, n, definition);
	sch__refusal_clear(st, n);
	if (e->remove)
		sch__node_key_drop(st, e->node);
	else
		sch__node_key_set(ev, e->node, e->public_key);
	return 0;
}
