/* sched/backfill/expedite.h: what a scheduling cycle sets aside for jobs that resume (sched/fault/resume.h).
 *
 * Their healthy nodes are not among the available ones, and their requests count against the limits of their
 * accounts as if they still ran. */
#ifndef SCHED_BACKFILL_EXPEDITE_H
#define SCHED_BACKFILL_EXPEDITE_H

#include "sched/backfill/cycle.h"

/* Call once for each slice, before any job is visited. Costs a step for each kept node. */
void sch__expedite_set_aside(struct sch_cycle *c);

/* Sets RET_NODES to the available nodes and those that J keeps. Until the matching call of sch__expedite_leave, its
 * request does not count against its own limits. J is the first component. */
void sch__expedite_enter(struct sch_cycle *c, const struct sch_job *j, struct mu_bits *ret_nodes);
void sch__expedite_leave(struct sch_cycle *c, const struct sch_job *j);

/* As sch__cycle_request. If SCOPE says so, the nodes that J keeps are required. */
const struct sch_request *sch__expedite_request(struct sch_cycle *c, const struct sch_scope *scope,
						const struct sch_job *j, const struct sch_part *part);

#endif
