/* sched/service/controller.h: decides what each service does next. muster-services(7) has the rules.
 *
 * A service wants a number of ready replicas of its present revision. A replica that has to go gets a successor, and leaves when
 * that is ready; if there is no room for both, it leaves first, and the service keeps its place for the successor. A new script
 * becomes the present revision when one replica has stayed healthy with it, and the old one returns if it fails in the rollout.
 *
 * The controller sorts the replicas of a service into stages (review.h), and takes the first step that is due. Each step leads to
 * another cycle. When none is left, it logs the time at which that changes. Replicas are ordinary jobs, which the rest of the
 * cycle starts. A cycle pays a constant for each replica, and nothing if there are no services. */
#ifndef SCHED_SERVICE_CONTROLLER_H
#define SCHED_SERVICE_CONTROLLER_H

#include "sched/record/state.h"

/* What the controller needs of the scheduling cycle. */
struct sch_service_cycle {
	const struct sch_state *st;
	struct mu_arena *arena;
	void *arg;
	void (*add)(void *arg, Mu__ServiceAction *action);
	bool (*is_full)(void *arg);
	/* Whether the pending SUCCESSOR could start at once if the running PREDECESSOR were gone. */
	bool (*fits_in_place)(void *arg, const struct sch_job *successor, const struct sch_job *predecessor);
};

/* Changes nothing. Returns the number of replicas that it has looked at. */
uint64_t sch__control_services(const struct sch_service_cycle *cycle);

#endif
