/* sched/state/job_class.h: the pending jobs of a partition form classes, which a cycle can judge as a whole.
 *
 * The jobs of one class have the same owner, QOS, pending reason and request, except for their CPUs per task, memory and time
 * limit. The class knows the least and the most of those. All of this is derived from the rows. */
#ifndef SCHED_STATE_JOB_CLASS_H
#define SCHED_STATE_JOB_CLASS_H

#include "sched/record/state.h"

/* JOB enters the queue of PART at KEY, or leaves it. */
void sch__class_add(struct sch_part *part, struct sch_job *job, uint64_t key);
void sch__class_remove(struct sch_part *part, const struct sch_job *job, uint64_t key);
/* Moves JOB, whose row has changed, to the classes that it now belongs to. */
void sch__class_follow(const struct sch_state *st, struct sch_job *job);
void sch__classes_free(struct sch_part *part);

struct sch_job_size sch__size_of_job(const struct sch_job *job);
/* Extends LEAST and MOST to SIZE. */
void sch__sizes_extend(struct sch_job_size *least, struct sch_job_size *most,
		       const struct sch_job_size *size);
/* Makes the bounds of CLASS those of its present jobs. Looks at them only if one at a bound has left. */
void sch__class_tighten(struct sch_job_class *class);

static inline bool sch__is_same_size(const struct sch_job_size *a, const struct sch_job_size *b)
{
	return a->cpus_per_task == b->cpus_per_task && a->mem_mib == b->mem_mib &&
	       a->limit_sec == b->limit_sec;
}

#endif
