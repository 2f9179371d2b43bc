/* sched/job/update_scope.h: resolves a pending job again after an update, and checks only what the update changes.
 *
 * A job that was admitted keeps what it has: a partition that is drained since, or an account that the partition no longer
 * allows, does not keep its time limit from being changed. */
#ifndef SCHED_JOB_UPDATE_SCOPE_H
#define SCHED_JOB_UPDATE_SCOPE_H

#include "sched/record/state.h"

struct sch_update {
	const struct sch_job *job;
	const Mu__JobSpec *merged; /* its options after the update */
	const uint32_t *field;	   /* those that the update sets or clears, and that bear on placement */
	size_t field_count;
};

/* The job's owner, with the rights of the event's author. Its texts belong to the state and the event. */
Mu__Author sch__update_owner(const struct sch_ev *ev, const struct sch_job *job);
int sch__resolve_update(const struct sch_ev *ev, const struct sch_update *update, struct sch_want *ret,
			struct mu_err *err);

#endif
