/* sched/job/replica_end.h: what the start and the end of a replica's run mean for its service. */
#ifndef SCHED_JOB_REPLICA_END_H
#define SCHED_JOB_REPLICA_END_H

#include "sched/record/state.h"

/* Call when any job J has left the state OLD. Counts the failure of a replica in its service, and keeps its place. */
void sch__service_follow_state(struct sch_ev *ev, struct sch_job *j, uint32_t old);

/* Forgets the place that the replica JOB has freed. */
void sch__service_drop_place(Mu__ServiceState *state, uint32_t job);
void sch__service_forget_failed_node(Mu__ServiceState *state, const char *node);

#endif
