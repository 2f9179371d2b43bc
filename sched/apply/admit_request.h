/* sched/apply/admit_request.h: the refusals of a new job that only admission makes. Applying the event does not repeat
 * them, so they can change without a feature version. */
#ifndef SCHED_APPLY_ADMIT_REQUEST_H
#define SCHED_APPLY_ADMIT_REQUEST_H

#include "sched/record/state.h"

/* WANT is what SPEC has been resolved to. Returns 0, or the code of the refusal. */
int sch__admit_request(const struct sch_state *st, const Mu__JobSpec *spec, const struct sch_want *want,
		       struct mu_arena *arena, struct mu_err *err);

/* Only the check of a list of counts in --nodes, which an update needs too. */
int sch__admit_node_counts(const struct sch_state *st, const Mu__JobSpec *spec, struct mu_err *err);

#endif
