/* sched/backfill/resume.h: resumes jobs that were suspended by preemption.
 *
 * Such a job is tried before the pending jobs of its tier and rank of QOS, whatever their priority. It goes on if its CPUs
 * are free, and no plan ahead of it needs them for the rest of its time. The rules for sharing a node or a block apply as
 * they do to a start. Otherwise it takes those of its CPUs that are free, so that no later job starts on them. */
#ifndef SCHED_BACKFILL_RESUME_H
#define SCHED_BACKFILL_RESUME_H

#include "sched/backfill/cycle.h"

/* Fills c->suspended. */
void sch__list_suspended(struct sch_cycle *c);
/* Tries those that are ahead of RANK. The jobs that this slice has suspended only take their CPUs. */
void sch__resume_ahead_of(struct sch_cycle *c, const struct sch_rank *rank);
/* For readers: takes the CPUs that JOB keeps OUT of the rooms, or puts them back. */
void sch__lift_kept_cpus(struct sch_cycle *c, const struct sch_job *job, bool out);

#endif
