/* sched/policy/released_reclaim.h: how feature version 5 reviews the reclaims that wait for their signal. Frozen.
 *
 * All quotas are cut in proportion to the nodes in service. Each is then filled with running jobs, from the leaves up:
 * first those that refuse to borrow, then those that a quota further down covers, then the others from the oldest on. If
 * that leaves a rest, the first job that does not fit takes the place of smaller ones where this fills the quota exactly.
 * A victim that is covered in this way is spared. The scheduler does not use this rule. */
#ifndef SCHED_POLICY_RELEASED_RECLAIM_H
#define SCHED_POLICY_RELEASED_RECLAIM_H

#include "sched/record/state.h"

/* Returns their number, and the list in ARENA. The state must have quotas. */
size_t sch__released_victims_to_spare(const struct sch_state *st, struct mu_arena *arena,
				      struct sch_job ***ret);

#endif
