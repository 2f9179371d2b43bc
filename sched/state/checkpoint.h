/* sched/state/checkpoint.h: the last checkpoint that a run has reported.
 *
 * It is stored as the time for which the run had run until then. Neither a suspension nor a step of the clock changes that. */
#ifndef SCHED_STATE_CHECKPOINT_H
#define SCHED_STATE_CHECKPOINT_H

#include "sched/record/state.h"

/* Records a checkpoint after SEC of running in all components of J, unless a later one is known. One that lies in the
 * future counts as made at NOW_USEC. From SCH_LEVEL_PROGRESS_COUNTS on, a new one restarts the counts of retries and hangs. */
void sch__checkpoint_record(struct sch_state *st, const struct sch_job *j, uint32_t sec, int64_t now_usec);

/* The time since which the work of J's run would be lost if it ended: its last checkpoint, or else its start. As in
 * sch__run_since, later suspensions move it forward. While J is suspended, compare it with the start of the suspension. */
static inline int64_t sch__work_unsaved_since(const struct sch_job *j)
{
	return sch__run_since(j) + (j->run ? j->run->checkpoint_sec * SCH_USEC : 0);
}

#endif
