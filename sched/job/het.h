/* sched/job/het.h: interface of het.c. */
#ifndef SCHED_APPLY_HET_H
#define SCHED_APPLY_HET_H

#include "sched/record/state.h"

/* All that is asked of a submission, one want for each component in ARENA: 0 or a refusal. */
int sch__submission_check(const struct sch_state *st, const Mu__Submitted *s, const Mu__Author *author,
			  struct mu_arena *arena, struct sch_want **ret, struct mu_err *err);
void sch__het_ending(struct sch_ev *ev, struct sch_job *j);
void sch__het_end_waiting(struct sch_ev *ev, struct sch_job *j, uint32_t state);

/* sch__submission_check without the limits of the cluster, its associations and QOS. */
int sch__submission_resolve(const struct sch_state *st, const Mu__Submitted *s, const Mu__Author *author,
			    struct mu_arena *arena, struct sch_want **ret, struct mu_err *err);

#endif
