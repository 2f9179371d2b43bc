/* sched/policy/factor.h: interface of factor.c. */
#ifndef SCHED_POLICY_FACTOR_H
#define SCHED_POLICY_FACTOR_H

#include "sched/record/state.h"
#include "sched/policy/responsive.h"

struct sch_factors {
	uint64_t factor[SCH_WEIGHTS]; /* Q32 */
	uint64_t part[SCH_WEIGHTS];   /* weighted, whole */
	uint64_t tres[SCH_TRES_MAX],
	    tres_factor
		[SCH_TRES_MAX]; /* weighted, whole; part[SCH_W_TRES] is their sum. Read both as signed */
	int64_t nice, site;
	struct sch_responsive responsive; /* its points are part of SITE */
	uint32_t priority;
};
void sch__factors(const struct sch_state *st, const struct sch_job *j, const struct sch_part *p,
		  const Mu__JobSpec *spec, struct sch_factors *ret);
void sch__priorities_tick(struct sch_ev *ev); /* begins to compute them anew, when that is due */
bool sch__priorities_renew_slice(struct sch_ev *ev, Mu__WorkRow *row);
int64_t sch__priorities_due(const struct sch_state *st);
/* Below SCH_LEVEL_SLICES: true while a change of the method has reached only some of the pending jobs. */
bool sch__priorities_mixed(const struct sch_state *st);

#endif
