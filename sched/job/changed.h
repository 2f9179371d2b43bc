/* sched/job/changed.h: when a job's options last changed.
 *
 * The leader decides over the state at one position, and other events may commit before its decision does. What it has
 * decided for a job that changed in between is void, whichever option that was. The next cycle decides again. */
#ifndef SCHED_JOB_CHANGED_H
#define SCHED_JOB_CHANGED_H

#include "sched/record/state.h"

/* EV changes options of J. Once J runs, only an operator's change counts: its owner could otherwise put off a preemption
 * for ever, and can make no change that protects the job. */
void sch__job_note_change(struct sch_ev *ev, struct sch_job *j);
/* Whether J or another component of its heterogeneous job has changed in an entry after POS. */
bool sch__job_changed_since(const struct sch_state *st, const struct sch_job *j, uint64_t pos);

#endif
