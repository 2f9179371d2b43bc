/* sched/explain/cause_trial.h: tests the obstacles of a pending job together, by trials (trial.h).
 *
 * One cause can hide another, so an obstacle counts if its removal starts the job sooner, either alone or after all others
 * have been removed. Jobs that were to start later are held in the latter trial, so that they do not take the room. */
#ifndef SCHED_EXPLAIN_CAUSE_TRIAL_H
#define SCHED_EXPLAIN_CAUSE_TRIAL_H

#include "sched/explain/obstacle_list.h"

/* If the job would start no sooner without all its obstacles, adds the jobs that would then be in its way, as an
 * obstacle of kind OTHER without a reason. Then drops the outages and reservations that do not count.
 * Does nothing without an exact forecast, or if the job can never start. */
void sch__try_causes(struct sch_obstacles *o);

#endif
