/* sched/repair/readiness.c: see readiness.h. */
#include "sched/repair/readiness.h"

#include "proto/value/handover.h"
#include "proto/value/power.h"
#include "proto/value/repair.h"
#include "sched/node/reason.h"
#include "sched/state/conditions.h"
#include "sched/state/gpu_hold.h"

bool sch__repair_is_taken_over(const Mu__NodeRow *row)
{
	bool is_only_invalid = row->flags & NODE_FLAG_INVALID_REG && sch__reason_is_invalid(row);
	bool is_own_drain = sch__drained_for(row) || row->resting || is_only_invalid;

	return row->flags & NODE_FLAG_FAIL || (row->flags & NODE_FLAG_DRAIN && !is_own_drain) ||
	       mu_node_is_of_slurm(row);
}

bool sch__repair_is_present(const Mu__NodeRow *row)
{
	const uint32_t away =
	    MU_NODE_OFF | MU_NODE_POWER_REQUESTS | NODE_FLAG_NO_RESPOND | NODE_FLAG_INVALID_REG;

	return row->base_state == NODE_IDLE && !(row->flags & away) && !row->health_checking && row->cpus;
}

bool sch__repair_is_off(const Mu__NodeRow *row)
{
	return row->flags & (NODE_FLAG_POWERED_DOWN | NODE_FLAG_POWERING_DOWN);
}

const char *sch__repair_condition(const Mu__NodeRow *row)
{
	const Mu__NodeCondition *condition = sch__condition(row);

	if (sch__gpu_hold(row))
		return sch__gpu_hold(row);
	/* The hold for a broken GPU ends when it has drained its node. */
	return condition ? condition->detail : NULL;
}

bool sch__repair_has_fault(const Mu__NodeRow *row)
{
	const Mu__NodeCondition *condition = sch__condition(row);

	if (!sch__gpu_hold(row))
		return false;
	return row->gpu_fault || (condition && condition->kind != MU__CONDITION_KIND__CONDITION_GPU);
}

static bool is_at_disposal(const struct sch_node *n)
{
	return !n->hold_count && sch__repair_is_present(n->row) && !sch__repair_is_taken_over(n->row) &&
	       !sch__condition_is_common(n->row);
}

bool sch__repair_may_repair(const struct sch_node *n)
{
	return is_at_disposal(n) && !(n->row->flags & NODE_FLAG_MAINT);
}

bool sch__repair_may_test(const struct sch_node *n)
{
	return is_at_disposal(n) && !n->test.job && !sch__repair_condition(n->row);
}

bool sch__repair_is_spare(const struct sch_node *n)
{
	return n->usable && mu_repair_of(n->row)->phase == MU_PHASE(IN_SERVICE) &&
	       !(n->row->flags & NODE_FLAG_MAINT) && sch__repair_may_test(n);
}

bool sch__repair_next(const Mu__NodeRow *row, Mu__NodeRepair__Cause cause, Mu__NodeRepair *ret)
{
	Mu__NodeRepair next = *mu_repair_of(row);
	Mu__NodeRepair__Phase phase;

	if (!mu_repair_move(next.phase, cause, &phase))
		return false;
	SCH_SET(&next, phase, phase);
	SCH_SET(&next, cause, cause);
	SCH_SET(&next, job, 0);
	SCH_SET(&next, result, 0);
	next.reason = next.detail = NULL;
	if (mu_repair_takes_jobs(phase)) {
		next.origin = NULL;
		SCH_SET(&next, needs_repair, false);
		SCH_SET(&next, is_counted, false);
		SCH_SET(&next, tests, 0);
	} else {
		SCH_SET(&next, is_good, false);
	}
	*ret = next;
	return true;
}
