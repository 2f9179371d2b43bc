/* sched/state/gpu_hold.c: see gpu_hold.h. */
#include "sched/state/gpu_hold.h"

#include "proto/value/handover.h"
#include "proto/value/power.h"
#include "proto/value/repair.h"
#include "sched/state/conditions.h"

bool sch__gpu_fault_lasts(const Mu__NodeRow *row)
{
	if (row->fault_is_of_link)
		return sch__lasting_link_condition(row) != NULL;
	for (size_t g = 0; g < row->n_gres; g++)
		for (size_t u = 0; u < row->gres[g]->n_unit; u++)
			if (!sch__same(row->gres[g]->unit[u]->fault, NULL))
				return true;
	return row->gpu_wait_drains;
}

const char *sch__gpu_hold(const Mu__NodeRow *row)
{
	if (row->gpu_fault && !row->gpu_fault_is_common) /* It is about to be drained. */
		return row->gpu_fault;
	if (row->flags & MU_NODE_OFF) /* It needs a job to boot, and then reports its GPUs anew. */
		return NULL;
	return row->gpu_fault && sch__gpu_fault_lasts(row) ? row->gpu_fault : row->gpu_wait;
}

void sch__gpu_hold_show(Mu__NodeRow *copy, struct mu_arena *arena)
{
	const char *hold = sch__gpu_hold(copy);
	int64_t since_usec = hold == copy->gpu_fault ? copy->gpu_fault_usec : copy->gpu_wait_usec;

	if (hold && copy->common_switch)
		hold = mu_arena_printf(arena, "outage at switch %s: %s", copy->common_switch, hold);
	else if (hold && copy->fabric_outage)
		hold = mu_arena_printf(arena, "outage of the fabric: %s", hold);
	if (mu_repair_hold(copy) && (!hold || copy->repair->phase != MU_PHASE(WAITING))) {
		hold = mu_repair_hold(copy);
		since_usec = copy->repair->since_usec;
	}
	if (copy->base_state == NODE_DOWN)
		hold = NULL;
	if (mu_node_is_of_slurm(copy)) {
		hold = "In use by Slurm";
		since_usec = copy->manager_usec;
	}
	if (!hold || copy->flags & (NODE_FLAG_DRAIN | NODE_FLAG_FAIL))
		return;
	copy->flags |= NODE_FLAG_DRAIN;
	SCH_SET(copy, gpu_hold_bytes, (uint32_t)strlen(hold));
	if (copy->reason && *copy->reason) {
		copy->gpu_hold_bytes += (uint32_t)strlen("; ");
		copy->reason = mu_arena_printf(arena, "%s; %s", hold, copy->reason);
		return;
	}
	copy->reason = mu_arena_strdup(arena, hold);
	copy->reason_user = mu_arena_strdup(arena, "slurm");
	SCH_SET(copy, reason_usec, since_usec);
}

void sch__gpu_hold_hide(Mu__NodeRow *row)
{
	size_t shown = row->gpu_hold_bytes;

	if (!shown || !row->reason)
		return;
	SCH_SET(row, gpu_hold_bytes, 0);
	row->flags &= ~(uint32_t)NODE_FLAG_DRAIN;
	if (shown < strlen(row->reason)) {
		memmove(row->reason, row->reason + shown, strlen(row->reason + shown) + 1);
		return;
	}
	sch__replace(&row->reason, NULL);
	sch__replace(&row->reason_user, NULL);
	SCH_SET(row, reason_usec, 0);
}
