/* sched/explain/rivals.h: the pending jobs that delay a job by taking its nodes.
 *
 * Those that start before it on nodes which it could use are only candidates. They are named if a trial (trial.h) without
 * them starts it sooner, and each of them only if that start is lost again once it is put back.
 *
 * Other jobs can mask a rival: a running job that only the rival would preempt, or a later one that takes its place. So if
 * no rival passes, and the running jobs do not explain the start either, the trials are repeated without those. */
#ifndef SCHED_EXPLAIN_RIVALS_H
#define SCHED_EXPLAIN_RIVALS_H

#include "sched/explain/obstacle_list.h"

/* Adds them as one obstacle, if there are any. NODES are those that the job may use in O's partition, and HOLDERS is
 * the obstacle of its running jobs there, or NULL. */
void sch__add_rivals(struct sch_obstacles *o, const struct mu_bits *nodes, const Mu__Obstacle *holders);

#endif
