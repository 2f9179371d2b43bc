/* sched/job/resolve.h: interface of resolve.c. */
#ifndef SCHED_APPLY_RESOLVE_H
#define SCHED_APPLY_RESOLVE_H

#include "sched/record/state.h"

/* Leaves A only the names of groups that some AllowGroups has: the others would lie in the log for nothing.
 */
void sch__keep_allowed_groups(const struct sch_state *st, Mu__Author *a);
int sch__resolve(const struct sch_state *st, const Mu__JobSpec *spec, const Mu__Author *author,
		 struct mu_arena *arena, struct sch_want *ret, struct mu_err *err);
/* The code of what in P's limits, or in its nodes, the job can never meet; 0 when it fits. */
int sch__part_limits(const struct sch_state *st, const struct sch_part *p, const Mu__JobSpec *spec,
		     const struct sch_want *w, const Mu__Author *author);
int sch__part_size(const struct sch_state *st, const struct sch_part *p, const struct sch_shape *shape,
		   const struct sch_want *w, struct mu_arena *arena, struct mu_err *err);
/* Refuses what a submission may not ask of AUTHOR's job. */
int sch__rights(const Mu__JobSpec *spec, const Mu__Author *author, struct mu_err *err);
int64_t sch__part_limit(const struct sch_part *p, const Mu__JobSpec *spec); /* the limit a job gets there */
/* The same, lowered to MaxTime if --time-min allows that, the job has one partition, and not MAY_EXCEED. */
int64_t sch__allowed_limit(const struct sch_state *st, const struct sch_part *p, const Mu__JobSpec *spec,
			   bool may_exceed);
void sch__mem_asked(const Mu__JobSpec *spec, enum sch_mem_kind *ret_kind, uint64_t *ret_mib);

#endif
