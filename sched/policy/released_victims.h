/* sched/policy/released_victims.h: which victims feature versions 6 to 8 spare when their signal is due. Frozen.
 *
 * An account borrows an amount: what its running jobs hold beyond its quota, without those that are leaving. A victim goes on if
 * its account no longer borrows. In version 8 it must also be on no spare node (released_node_use.h), if it has the mark
 * JobRow.above_quota. */
#ifndef SCHED_POLICY_RELEASED_VICTIMS_H
#define SCHED_POLICY_RELEASED_VICTIMS_H

#include "sched/record/state.h"

/* Returns their number, and the list in ARENA. The state must have quotas. */
size_t sch__victims_to_spare(const struct sch_state *st, struct mu_arena *arena, struct sch_job ***ret);

#endif
