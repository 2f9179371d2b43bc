/* sched/backfill/resume.h: resumes jobs that were suspended by preemption.
 *
 * Such a job has its turn at its place in the order of the queues. It goes on if its CPUs are free, and no plan ahead of
 * it needs them for the rest of its time. */
#ifndef SCHED_BACKFILL_RESUME_H
#define SCHED_BACKFILL_RESUME_H

#include "sched/backfill/cycle.h"

/* Call this once for each slice. */
void sch__resume_open(struct sch_cycle *c);
/* Gives those their turn that are ahead of RANK and have not had it in this slice. */
void sch__resume_ahead_of(struct sch_cycle *c, const struct sch_rank *rank);

#endif
