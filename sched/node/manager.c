/* sched/node/manager.c: see manager.h. */
#include "sched/node/manager.h"

#include "proto/schema/released_text.h"
#include "proto/value/handover.h"
#include "proto/value/power.h"
#include "sched/node/reason.h"
#include "sched/node/transition.h"
#include "sched/state/cluster.h"

/* Up to 0.7.0, such a drain was the only record of the manager. */
static void lift_move_drain(struct sch_ev *ev, struct sch_node *n, Mu__NodeManager manager)
{
	Mu__NodeRow *row = n->row;
	bool is_returned = manager == MU_MANAGER(SLURM) && mu_released_reason_is_return(row->reason);

	if (!(row->flags & NODE_FLAG_DRAIN) || !(is_returned || mu_released_reason_is_move(row->reason)))
		return;
	if (row->flags & NODE_FLAG_INVALID_REG) {
		sch__reason_set(ev->st, row, MU__REASON_KIND__INVALID,
				"Its agent reports a Slurm job or a fault", "slurm");
		return;
	}
	row->flags &= ~(uint32_t)NODE_FLAG_DRAIN;
	sch__node_settle_reason(ev, n);
}

/* A node is expected to be silent while Slurm has it, so ReturnToService does not apply. */
static void end_absence(struct sch_ev *ev, struct sch_node *n)
{
	Mu__NodeRow *row = n->row;

	if (row->base_state != NODE_DOWN || !sch__reason_is_silence(row))
		return;
	row->base_state = NODE_IDLE;
	row->heard_usec = ev->now;
	sch__node_settle_reason(ev, n);
}

void sch__manager_update(struct sch_ev *ev, struct sch_node *n, const Mu__NodeUpdate *u)
{
	Mu__NodeRow *row = n->row;

	if (!sch__since(ev->st, SCH_LEVEL_NODE_MANAGER) || !mu_node_manager_name(u->manager))
		return;
	lift_move_drain(ev, n, u->manager);
	if (row->manager != u->manager) {
		if (mu_node_is_of_slurm(row))
			end_absence(ev, n);
		SCH_SET(row, given_back, row->manager == MU_MANAGER(MUSTER));
		SCH_SET(row, manager, u->manager);
		SCH_SET(row, manager_usec, ev->now);
	}
	sch__node_changed(ev->st, n);
	sch__wake(ev->st);
}

bool sch__manager_keeps_reason(const Mu__NodeRow *row)
{
	if (row->manager == MU_MANAGER(UNSET) || !(row->flags & (NODE_FLAG_DRAIN | NODE_FLAG_FAIL)))
		return false;
	return row->reason && !row->resting && !(row->power_marks & MU_POWER_DRAINED) &&
	       !sch__reason_is_invalid(row);
}
