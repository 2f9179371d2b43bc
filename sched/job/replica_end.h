/* sched/job/replica_end.h: what the end of a replica's run means for its service. */
#ifndef SCHED_JOB_REPLICA_END_H
#define SCHED_JOB_REPLICA_END_H

#include "sched/record/state.h"

/* Call when any job J has left the state OLD. Counts the failure of a replica in its service. */
void sch__service_follow_state(struct sch_ev *ev, struct sch_job *j, uint32_t old);

#endif
