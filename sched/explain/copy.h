/* sched/explain/copy.h: private copies of the state, on which a reader can try events and decisions. */
#ifndef SCHED_EXPLAIN_COPY_H
#define SCHED_EXPLAIN_COPY_H

#include "sched/record/state.h"

/* A copy without answers, steps and a digest, which the caller frees; NULL if it does not load. The copy of an old
 * state has today's feature version (sched/apply/raise_copy.h). */
struct sch_state *sch__copy(const struct sch_state *st);
/* The same if that takes at most half of *STEPS_LEFT, from which it subtracts its work; else NULL. */
struct sch_state *sch__copy_within(const struct sch_state *st, int64_t *steps_left);
/* Applies EVENT as an entry of that time. CHANGES keeps what it changed, for the caller to reset. */
int sch__copy_apply(struct sch_state *st, Mu__Event *event, int64_t time_usec, struct sch_changes *changes,
		    struct sch_verdict *verdict, struct mu_err *err);
/* Applies EVENT now, and returns the verdict's code, with its text in ERR (may be NULL). */
int sch__copy_fold(struct sch_state *st, Mu__Event *event, struct sch_changes *changes,
		   struct mu_err *ret_err);
/* Runs the scheduler until it has nothing left to decide. */
void sch__copy_settle(struct sch_state *st, struct sch_changes *changes);

#endif
