/* sched/job/service_revision.h: changes the script of a service, and keeps those that have worked.
 *
 * The job record of a service has its present revision, and ServiceState.revision has the earlier ones. A revision always runs as the
 * user who has submitted it, so the service belongs to that user while it is the present one. */
#ifndef SCHED_JOB_SERVICE_REVISION_H
#define SCHED_JOB_SERVICE_REVISION_H

#include "sched/record/state.h"

/* The service takes over the script of TRIAL. */
void sch__release_adopt(struct sch_ev *ev, struct sch_job *service, struct sch_job *trial);
/* These two do nothing if another release has begun since ACTION was decided. */
void sch__release_finish(struct sch_ev *ev, struct sch_job *service, const Mu__ServiceAction *action);
void sch__release_roll_back(struct sch_ev *ev, struct sch_job *service, const Mu__ServiceAction *action);

/* Refuses the ServiceRequest of EVENT as applying it would. */
int sch__service_admit(const struct sch_state *st, Mu__Event *event, struct mu_err *err);

#endif
