/* sched/backfill/upcoming.h: finds the jobs that are about to become eligible.
 *
 * Such a job was requeued or submitted with at most two minutes' delay. Or it waits only for runs that have ended, and whose
 * nodes are still finishing: its own last run, a dependency, or the task that fills its array's limit. */
#ifndef SCHED_BACKFILL_UPCOMING_H
#define SCHED_BACKFILL_UPCOMING_H

#include "sched/record/state.h"

/* Adds them to RET by their queue keys, each component by itself. A task that has ended stands for the next one of its
 * array. The search is bounded, and begins with the runs that have ended. Returns the number of jobs that it looked at. */
uint32_t sch__find_upcoming_jobs(const struct sch_state *st, struct mu_map *ret);

#endif
