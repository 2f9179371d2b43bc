/* sched/state/service.c: see service.h. */
#include "sched/state/service.h"

#include "proto/value/service.h"
#include "proto/value/units.h"
#include "sched/record/intern.h"
#include "sched/record/job_rare.h"
#include "sched/state/digest.h"

void sch__service_set(struct sch_state *st, struct sch_job *j, const Mu__ServiceState *service,
		      const Mu__Replica *replica)
{
	if (service)
		sch__rare_own(st, j)->service = sch__copy_message(&service->base);
	else if (replica)
		sch__rare_own(st, j)->replica = sch__copy_message(&replica->base);
}

void sch__service_index(struct sch_state *st, const struct sch_job *j, int sign)
{
	const Mu__Replica *replica = sch__rare(j)->replica;

	if ((!replica && !sch__rare(j)->service) || mu_job_state_ended(j->state))
		return;
	uint64_t key = replica ? sch__service_key(replica->service, j->id) : sch__service_key(j->id, 0);

	if (sign > 0)
		mu_map_put_u64(&st->services, key, (struct sch_job *)j);
	else
		mu_map_del_u64(&st->services, key);
}

struct sch_job *sch__service(const struct sch_state *st, uint32_t id)
{
	return mu_map_get_u64(&st->services, sch__service_key(id, 0));
}

struct sch_job *sch__service_named(const struct sch_state *st, uint32_t uid, const char *word)
{
	MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};
	uint64_t key = 0;
	int64_t id = 0;
	struct sch_job *j = NULL;

	if (!mu_number_parse("", word, 1, UINT32_MAX, &id, NULL))
		j = sch__service(st, (uint32_t)id);
	if (j && j->who->uid == uid)
		return j;
	while ((j = mu_map_next_u64(&st->services, key, &key))) {
		if (sch__rare(j)->service && j->who->uid == uid &&
		    sch__same(sch__spec_open(j->spec, &arena)->name, word))
			return j;
		key = sch__service_key((uint32_t)(key >> 32), UINT32_MAX);
		if (++key == 0)
			break;
	}
	return NULL;
}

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
