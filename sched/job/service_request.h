/* sched/job/service_request.h: what --replicas and --replace mean for a submission or an update. */
#ifndef SCHED_JOB_SERVICE_REQUEST_H
#define SCHED_JOB_SERVICE_REQUEST_H

#include "sched/record/state.h"

/* For admission: refuses the options of SPEC that an event would lose at the cluster's feature version. */
int sch__service_check_level(const struct sch_state *st, const Mu__JobSpec *spec, struct mu_err *err);
/* Checks SPEC, which AUTHOR submits and which has been resolved to WANT. 0 if it has no option of services. */
int sch__service_check_submission(const struct sch_state *st, const Mu__JobSpec *spec,
				  const Mu__Author *author, bool is_heterogeneous,
				  const struct sch_want *want, struct mu_err *err);
/* Checks that J may have the options MERGED, of which CHANGED are new. Drops from MERGED what those replace. */
int sch__service_check_update(const struct sch_state *st, const struct sch_job *j, const Mu__JobSpec *changed,
			      Mu__JobSpec *merged, struct mu_err *err);
/* Fails unless the QOS of WANT, or else each of its partitions, allows services. */
int sch__service_check_allowed(const struct sch_state *st, const struct sch_want *want, struct mu_err *err);

/* Makes the new job J a service or a replica if SPEC, which has been checked, says so. May change SPEC. */
void sch__service_create(struct sch_ev *ev, struct sch_job *j, Mu__JobSpec *spec);
/* Call when a user has submitted any job J. A new script goes on trial. */
void sch__service_submitted(struct sch_ev *ev, struct sch_job *j);
/* User UID gives SERVICE the script of the replica TRIAL, or with 0 the revision that it now has. */
void sch__release_begin(struct sch_ev *ev, struct sch_job *service, uint32_t trial, uint32_t uid);

#endif
