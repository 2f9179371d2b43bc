/* sched/job/state_changes.h: lists the changes of jobs' states that an entry causes, in sch_changes.job_states. */
#ifndef SCHED_JOB_STATE_CHANGES_H
#define SCHED_JOB_STATE_CHANGES_H

#include "sched/record/state.h"

/* J has just been submitted. Tasks that are split off an array are not new. */
void sch__note_new_job(const struct sch_ev *ev, const struct sch_job *j);
/* J is about to enter STATE. */
void sch__note_state_change(const struct sch_ev *ev, const struct sch_job *j, uint32_t state);

#endif
