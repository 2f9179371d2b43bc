/* sched/apply/fence.c: FenceProgram. A node that was given up for its silence may still run what it had; another
 * node is ordered to switch it off, and that one's word frees what was held. Who is due and who does it
 * follow from the nodes' rows, so a node that fails while it fences hands the work on by itself. */
#include "sched/record/state.h"

#include "proto/config/conf.h"
#include "sched/node/reason.h"
#include "sched/record/handlers.h"
#include "sched/apply/evolve_node.h"
#include "sched/apply/fence.h"
#include "sched/state/digest.h"
#include "sched/state/power_index.h"

/* Processes that one agent has for it at once; when a rack goes the others follow. */
enum { FENCES_PER_SET = 64 };

static bool fences(const struct sch_state *st, const struct sch_node *n)
{
	return n && n == sch__first_awake(st) && *mu_conf_FenceProgram(sch__conf(st));
}

static bool is_due(const struct sch_node *n)
{
	return n && n->hold_count && n->row->base_state == NODE_DOWN &&
	       (n->row->flags & NODE_FLAG_NO_RESPOND) && sch__reason_is_silence(n->row);
}

bool sch__fence_is_due(const struct sch_state *st)
{
	for (uint32_t i = 0; i < st->node_count; i++)
		if (is_due(st->node[i]))
			return *mu_conf_FenceProgram(sch__conf(st)) != 0;
	return false;
}

void sch__fence_orders(const struct sch_state *st, const struct sch_node *n, struct mu_arena *arena,
		       Mu__OrderSet *set)
{
	if (!fences(st, n))
		return;
	set->fence = mu_arena_alloc(arena, FENCES_PER_SET * sizeof(set->fence[0]));
	for (uint32_t i = 0; i < st->node_count && set->n_fence < FENCES_PER_SET; i++) {
		if (!is_due(st->node[i]))
			continue;
		Mu__FenceOrder *o = set->fence[set->n_fence++] = mu_arena_alloc(arena, sizeof(*o));
		mu__fence_order__init(o);
		o->node = st->node[i]->row->name;
		SCH_SET(o, lost_usec, st->node[i]->row->reason_usec);
	}
}

int sch__fence_check(const struct sch_state *st, const char *by, const Mu__NodeFenced *f, struct mu_err *err)
{
	const struct sch_node *n = sch__node(st, f->node);
	if (!fences(st, sch__node(st, by)))
		return sch__refuse(err, MU_EPERM);
	/* A late word must not give away what has started there since. */
	if (!is_due(n) || n->row->reason_usec != f->lost_usec)
		return mu_fail(err, MU_EVOID, "The node that %s fenced has been heard of since", by);
	return 0;
}

int sch__evolve_node_fenced(struct sch_ev *ev)
{
	const Mu__NodeFenced *f = ev->event->node_fenced;
	struct sch_node *n = sch__node(ev->st, f->node);
	if (!n)
		return sch__refuse(&ev->err, MU_ENODENAME);
	int rc = ev->author->node ? sch__fence_check(ev->st, ev->author->node, f, &ev->err) : 0;
	if (rc)
		return rc;
	sch__node_release_all(ev, n);
	sch__touch(ev->st, &n->rec);
	return 0;
}
