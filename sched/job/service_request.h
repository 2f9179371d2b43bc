/* sched/job/service_request.h: what --replicas and --replace mean for a submission or an update. */
#ifndef SCHED_JOB_SERVICE_REQUEST_H
#define SCHED_JOB_SERVICE_REQUEST_H

#include "sched/record/state.h"

/* Checks SPEC, which user UID submits and which has been resolved to WANT. 0 if it has neither option. */
int sch__service_check_submission(const struct sch_state *st, const Mu__JobSpec *spec, uint32_t uid,
				  bool is_heterogeneous, const struct sch_want *want, struct mu_err *err);
/* Checks that J may have the options MERGED, of which CHANGED are new. */
int sch__service_check_update(const struct sch_state *st, const struct sch_job *j, const Mu__JobSpec *changed,
			      const Mu__JobSpec *merged, struct mu_err *err);
/* Fails unless the QOS of WANT, or else each of its partitions, allows services. */
int sch__service_check_allowed(const struct sch_state *st, const struct sch_want *want, struct mu_err *err);

/* Makes the new job J a service or a replica if SPEC, which has been checked, says so. May change SPEC. */
void sch__service_create(struct sch_ev *ev, struct sch_job *j, Mu__JobSpec *spec);

#endif
