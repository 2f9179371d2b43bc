/* sched/backfill/expedite.h: what a scheduling cycle sets aside for jobs that resume (sched/fault/resume.h).
 *
 * Their healthy nodes are not among the available ones, and their requests count against the limits of their
 * accounts as if they still ran. Both are undone for the time in which such a job is itself visited. */
#ifndef SCHED_BACKFILL_EXPEDITE_H
#define SCHED_BACKFILL_EXPEDITE_H

#include "sched/backfill/pass.h"

/* Call once for each slice, before any job is visited. Costs a step for each kept node. */
void sch__expedite_set_aside(struct sch_pass *p);

/* Makes available what J keeps, until the matching call of sch__expedite_leave. With SAME_NODES, it can be placed
 * only so that it has all the nodes that it keeps. J is the first component, and PART the partition to try for it. */
void sch__expedite_enter(struct sch_pass *p, const struct sch_job *j, const struct sch_part *part,
			 bool same_nodes);
void sch__expedite_leave(struct sch_pass *p, const struct sch_job *j);

#endif
