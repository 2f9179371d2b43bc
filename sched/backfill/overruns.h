/* sched/backfill/overruns.h: a timeline on which jobs use all of their OverTimeLimit. A job with a claim does
 * not look for victims again, so a claim may not count on a time limit that a job is allowed to pass. */
#ifndef SCHED_BACKFILL_OVERRUNS_H
#define SCHED_BACKFILL_OVERRUNS_H

#include "sched/backfill/cycle.h"

struct sch_overruns {
	const struct sch_job *staying; /* a victim of this slice that is tried without its preemption */
	int64_t until_usec;	       /* later ends do not matter, and are left alone */
	struct mu_bits examined;       /* the nodes, by rank */
	struct sch_moved_end *moved;
};

/* Moves the ends of such jobs on those of NODES that it has not examined yet. Costs a look at each of them. */
void sch__overruns_assume(struct sch_cycle *c, struct sch_overruns *o, const struct mu_bits *nodes);
/* Moves the ends back, and frees what O holds. */
void sch__overruns_undo(struct sch_cycle *c, struct sch_overruns *o);

#endif
