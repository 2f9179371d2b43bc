/* sched/apply/resv_plans.h: the plans that a change of reservations drops.
 *
 * A job without a plan has no place to defend, so an event drops as few as it can. The next cycle checks every plan against
 * the reservations, and moves one that collides without letting the jobs behind it pass. It does not check that a job's plan
 * lies inside the job's own reservation. */
#ifndef SCHED_APPLY_RESV_PLANS_H
#define SCHED_APPLY_RESV_PLANS_H

#include "sched/record/handlers.h"

/* Call after a reservation has been created, changed or removed. If a job is now planned outside its reservation, all jobs
 * that ask for that one lose their plans, and so are planned again in order. */
void sch__resv_drop_plans(struct sch_ev *ev);

#endif
