/* sched/policy/limit_reason.h: the pending reason that names a limit of an association or QOS. */
#ifndef SCHED_POLICY_LIMIT_REASON_H
#define SCHED_POLICY_LIMIT_REASON_H

#include "sched/state/tally.h"

/* LIMIT is a SCH_LIMIT_ value that is set at S. TRES is SCH_TRES_MAX unless it is a limit by resource. */
uint32_t sch__limit_reason(const struct sch_state *st, const struct sch_spot *s, uint32_t limit,
			   uint32_t tres);
/* Whether REASON names MinTRESPerJob, the one limit that a larger job may satisfy. */
bool sch__is_minimum_reason(uint32_t reason);

#endif
