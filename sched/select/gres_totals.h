/* sched/select/gres_totals.h: jobs that request a total of a generic resource other than GPUs (tres_per_job).
 *
 * Each node of such a job has some of the resource free. A first search lets a node take only the tasks for which it
 * has a proportional part of each total, so that any nodes that hold the tasks also hold the totals. If that finds
 * none, a second search begins with the nodes that have the most. Neither tries all combinations of nodes. */
#ifndef SCHED_SELECT_GRES_TOTALS_H
#define SCHED_SELECT_GRES_TOTALS_H

#include "sched/select/divide.h"

/* Of the tasks of OFFER, those that its part of each total allows. */
uint32_t sch__totals_tasks(const struct sch_need *need, const struct sch_pick *offer);

/* Of COUNT picks, moves those behind the first FIXED that the totals need to the front. Returns how many picks they
 * need in all, which is COUNT if even those have too little. */
uint32_t sch__totals_choose(const struct sch_shape *shape, const struct sch_goal *goal, struct sch_pick *pick,
			    uint32_t fixed, uint32_t count);

/* Lowers the amounts of each pick to those that the job gets there. False if the picks do not hold the totals. */
bool sch__totals_divide(const struct sch_shape *shape, struct sch_pick *pick, uint32_t count);

#endif
