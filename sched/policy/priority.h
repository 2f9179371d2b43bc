/* sched/policy/priority.h: interface of priority.c. */
#ifndef SCHED_POLICY_PRIORITY_H
#define SCHED_POLICY_PRIORITY_H

#include "sched/record/state.h"

/* Also says in J whether the number was given by hand. */
uint32_t sch__priority(const struct sch_state *st, struct sch_job *j, const Mu__JobSpec *spec, bool operator);
/* What J has that is neither held nor given a number by anybody. */
uint32_t sch__priority_plain(const struct sch_state *st, const struct sch_job *j, const Mu__JobSpec *spec);
/* Computes the priorities of all pending jobs after a change of the method, whose numbers cannot be mixed.
 * A long queue is left to sch__priorities_reset_more, a part at each tick. */
void sch__priorities_reset(struct sch_state *st);
void sch__priorities_reset_more(struct sch_state *st);
/* A slice of WORK_RESET_PRIORITIES; true after the last. */
bool sch__priorities_reset_slice(struct sch_ev *ev, Mu__WorkRow *row);

#endif
