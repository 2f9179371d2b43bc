/* sched/backfill/resume.h: resumes jobs that were suspended by preemption.
 *
 * Such a job is tried at its place in the order of the queues. It goes on if its CPUs are free, and no plan ahead of
 * it needs them for the rest of its time. The rules for sharing a node or a block apply as they do to a start. */
#ifndef SCHED_BACKFILL_RESUME_H
#define SCHED_BACKFILL_RESUME_H

#include "sched/backfill/cycle.h"

struct sch_suspended {
	const struct sch_ranked_job *jobs; /* in order */
	size_t count, next;
};

struct sch_suspended sch__list_suspended(struct sch_cycle *c);
/* Tries those that are ahead of RANK and have not been tried in this slice. */
void sch__resume_ahead_of(struct sch_cycle *c, struct sch_suspended *suspended, const struct sch_rank *rank);

#endif
