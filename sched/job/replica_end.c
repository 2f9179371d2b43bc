/* sched/job/replica_end.c: see replica_end.h. */
#include "sched/job/replica_end.h"

#include "proto/value/service.h"
#include "sched/state/digest.h"
#include "sched/state/service.h"

static void count_failure(struct sch_ev *ev, const struct sch_job *j, Mu__ServiceState *service)
{
	if (service->start_sec && ev->now - service->failed_usec > MU_SERVICE_SERIES_SEC * SCH_USEC)
		SCH_SET(service, failures, 0);
	if (service->failures &&
	    j->submit_usec < service->failed_usec) /* Replicas that were added together count once. */
		return;
	SCH_SET(service, failures, service->failures + 1);
	SCH_SET(service, failed_job, j->id);
	SCH_SET(service, failed_state, j->end_state);
	SCH_SET(service, failed_usec, ev->now);
}

/* Its next run has yet to become ready. */
static void forget_run(Mu__Replica *replica)
{
	Mu__Replica blank = MU__REPLICA__INIT;

	sch__replace(&replica->node, NULL);
	sch__replace(&replica->host, NULL);
	SCH_SET(&blank, service, replica->service);
	SCH_SET(&blank, version, replica->version);
	*replica = blank;
}

void sch__service_follow_state(struct sch_ev *ev, struct sch_job *j, uint32_t old)
{
	Mu__Replica *replica = sch__rare(j)->replica;
	struct sch_job *service = replica ? sch__service(ev->st, replica->service) : NULL;

	if (replica || sch__rare(j)->service)
		sch__wake(ev->st);
	if (replica && j->state == JOB_PENDING)
		forget_run(replica);
	if (!service || j->state == JOB_PENDING || sch__lives(j))
		return;
	Mu__ServiceState *state = service->rare->service;

	sch__touch(ev->st, &service->rec);
	SCH_SET(state, refused_usec, 0); /* Its end may have made room under a limit. */
	if (old == JOB_COMPLETING || replica->exit || j->requeue_after)
		return;
	if (!replica->version)
		SCH_SET(state, rejected_job, j->id);
	else if (!(j->has_canceller && replica->ready_usec) && j->end_state != JOB_PREEMPTED)
		count_failure(ev, j, state);
}
