/* sched/job/evolve_service.h: applies the scheduler's decisions about services, and the reports of replicas. */
#ifndef SCHED_JOB_EVOLVE_SERVICE_H
#define SCHED_JOB_EVOLVE_SERVICE_H

#include "sched/record/state.h"

/* Does nothing if the job of ACTION has changed so that the action no longer fits. True if another cycle must follow. */
bool sch__service_decided(struct sch_ev *ev, const Mu__ServiceAction *action);

/* Node N, which is one of J's, reports that J is ready on PORT there. Does nothing unless J is a running replica. */
void sch__replica_ready(struct sch_ev *ev, struct sch_job *j, const struct sch_node *n, uint32_t port);

#endif
