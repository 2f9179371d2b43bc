/* What the owner of a service is promised. It has its replicas or a stated reason, no replica leaves for a drain or a script
 * before its successor is ready unless that is said, none gets a signal while it is listed, and none outlives the service.
 * Without a ready replica its condition says so, and if the scheduler has caused that, it never waits for room. */
#include <stdlib.h>

#include "proto/base/alloc.h"
#include "proto/value/service.h"
#include "proto/value/states.h"
#include "tests/site/checks/check.h"

#define ACTION(name) MU__SERVICE_ACTION__KIND__##name

enum { LONGEST_DELAY_SEC = 320, SECOND = 1000000 };

struct watched {
	/* Of a service: since when it has had no ready replica, because its last one has left to make room; 0: that is not so. */
	int64_t gap_usec;
};

struct services {
	struct mu_map jobs; /* struct watched, by the IDs of services and replicas that have not ended */
	bool has_reservations;
};

struct count {
	uint32_t ready, coming, on_trial, ready_on_trial, on_nodes;
};

static struct count count_replicas(struct story *s, const struct services *all, uint32_t service)
{
	struct count count = {0};

	for (uint64_t id = 0; mu_map_next_u64(&all->jobs, id, &id); id++) {
		const Mu__JobRow *job = sch_job(s->h.st, (uint32_t)id);

		if (!job->replica || job->replica->service != service)
			continue;
		count.on_nodes += job->state != JOB_PENDING;
		if (!job->replica->version) {
			count.on_trial++;
			count.ready_on_trial += mu_replica_is_ready(job);
		} else if (mu_replica_is_ready(job)) {
			count.ready++;
		} else if (!job->replica->ready_usec && !job->preempt_usec &&
			   (job->state == JOB_PENDING || job->state == JOB_RUNNING)) {
			count.coming++;
		}
	}
	return count;
}

static uint32_t wanted_by(const Mu__JobRow *service)
{
	struct mu_service_terms terms = mu_service_terms(service->spec);

	return mu_service_wanted(&terms, service->service);
}

static void judge_withdrawal(struct story *s, struct services *all, const Mu__ServiceAction *action,
			     const Mu__JobRow *service)
{
	struct count count = count_replicas(s, all, service->id);
	bool has_successor = count.ready > wanted_by(service);
	struct watched *watched = mu_map_get_u64(&all->jobs, service->id);

	check_count(s, has_successor ? "replicas-succeeded" : "replicas-replaced-in-place", 1);
	if (!has_successor && !action->in_place && action->exit != MU_REPLICA_EXIT(TIME_LIMIT))
		check_fail(s, "replica %u leaves without a successor", action->job);
	if (action->in_place && count.ready == 1 && service->service->condition_usec &&
	    !all->has_reservations)
		watched->gap_usec = s->h.now_usec;
}

static void judge_decision(struct story *s, struct services *all, const Mu__Decided *d)
{
	for (size_t i = 0; i < d->n_service; i++) {
		const Mu__ServiceAction *action = d->service[i];
		const Mu__JobRow *job = sch_job(s->h.st, action->job);
		const Mu__JobRow *service = job->replica ? sch_job(s->h.st, job->replica->service) : NULL;

		check_count(s, "scripts-adopted", action->kind == ACTION(ADOPT));
		check_count(s, "scripts-rolled-back", action->kind == ACTION(ROLL_BACK));
		if (!service || service->state != JOB_PENDING || !job->replica->version ||
		    !mu_replica_is_ready(job))
			continue;
		if (action->kind == ACTION(WITHDRAW))
			judge_withdrawal(s, all, action, service);
		else if (action->kind == ACTION(SIGNAL) || action->kind == ACTION(STOP))
			check_fail(s, "replica %u is stopped while it is listed", job->id);
	}
}

/* Whether EVENT belongs to a busy day on which nobody changes the cluster or a job. */
static bool is_routine(const Mu__Event *event)
{
	switch (event->kind_case) {
	case MU__EVENT__KIND_DECIDED:
		return !event->decided->n_lost;
	case MU__EVENT__KIND_SUBMITTED:
	case MU__EVENT__KIND_TICK:
	case MU__EVENT__KIND_NODES_HEARD:
	case MU__EVENT__KIND_STEPS_REPORTED:
	case MU__EVENT__KIND_ATTEMPT_ENDED:
	case MU__EVENT__KIND_ERRAND_DONE:
	case MU__EVENT__KIND_LEADER_ELECTED:
		return true;
	default:
		return false;
	}
}

static void before(struct story *s, void *self, const struct check_entry *entry)
{
	struct services *all = self;
	struct watched *watched;

	all->has_reservations =
	    all->has_reservations || entry->event->kind_case == MU__EVENT__KIND_RESERVATION_CHANGED;
	if (entry->event->kind_case == MU__EVENT__KIND_DECIDED)
		judge_decision(s, all, entry->event->decided);
	for (uint64_t id = 0; !is_routine(entry->event) && (watched = mu_map_next_u64(&all->jobs, id, &id));
	     id++)
		watched->gap_usec = 0;
}

static void after(struct story *s, void *self, const struct check_entry *entry)
{
	struct services *all = self;

	for (size_t i = 0; i < s->h.changes.count; i++) {
		if (s->h.changes.v[i].key.kind != SCH_ROW_JOB)
			continue;
		uint32_t id = mu_get_be32(s->h.changes.v[i].key.bytes);
		const Mu__JobRow *job = sch_job(s->h.st, id);
		struct watched *watched = mu_map_get_u64(&all->jobs, id);
		struct watched *service =
		    job && job->replica ? mu_map_get_u64(&all->jobs, job->replica->service) : NULL;

		if (!job || !(job->service || job->replica) || mu_job_state_ended(job->state)) {
			mu_map_del_u64(&all->jobs, id);
			free(watched);
		} else if (!watched) {
			mu_map_put_u64(&all->jobs, id, mu_calloc(1, sizeof *watched));
		}
		/* A successor that fails or is preempted is another matter. */
		if (service && mu_job_state_ended(job->state) && !job->replica->in_place)
			service->gap_usec = 0;
	}
}

static void check_gap(struct story *s, const Mu__JobRow *job, struct count count, struct watched *watched)
{
	if (!watched->gap_usec)
		return;
	if (count.ready + count.ready_on_trial) {
		check_count(s, "gaps-judged", 1);
		check_peak(s, "gap-seconds", (uint64_t)(s->h.now_usec - watched->gap_usec) / SECOND);
		watched->gap_usec = 0;
	} else if (!count.on_nodes && job->reason == REASON_Service && wanted_by(job)) {
		check_fail(s, "service %u has given up its last replica, and waits for room", job->id);
	}
}

static void check_condition(struct story *s, const Mu__JobRow *job, struct count count)
{
	Mu__ServiceCondition condition = job->service->condition;
	bool says_ready = condition == MU_CONDITION(READY) || condition == MU_CONDITION(DEGRADED);

	if (job->service->condition_usec && wanted_by(job) &&
	    says_ready != (count.ready + count.ready_on_trial > 0))
		check_fail(s, "service %u has a wrong condition: %s", job->id,
			   mu_service_condition_word(condition));
}

static void check_service(struct story *s, const struct services *all, const Mu__JobRow *job)
{
	struct count count = count_replicas(s, all, job->id);
	uint32_t wanted = wanted_by(job);
	int64_t last_usec = s->h.now_usec - (int64_t)LONGEST_DELAY_SEC * SECOND;
	bool has_reason = job->reason != REASON_Service || job->service->failed_usec >= last_usec ||
			  job->service->refused_usec >= last_usec || !job->service->start_sec ||
			  (all->has_reservations && count.on_nodes >= wanted);

	if (job->state != JOB_PENDING)
		check_fail(s, "service %u has started", job->id);
	if (count.ready > wanted || count.ready + count.coming > 2 * wanted)
		check_fail(s, "service %u has too many replicas: %u and %u", job->id, count.ready,
			   count.coming);
	if (count.ready + count.coming < wanted && !has_reason)
		check_fail(s, "service %u lacks a replica for no reason", job->id);
	check_condition(s, job, count);
	check_gap(s, job, count, mu_map_get_u64(&all->jobs, job->id));
}

static void at_rest(struct story *s, void *self)
{
	const struct services *all = self;

	for (uint64_t id = 0; mu_map_next_u64(&all->jobs, id, &id); id++) {
		const Mu__JobRow *job = sch_job(s->h.st, (uint32_t)id);

		if (job->service)
			check_service(s, all, job);
		else if (job->state != JOB_COMPLETING && !mu_map_get_u64(&all->jobs, job->replica->service))
			check_fail(s, "replica %u has outlived its service", job->id);
	}
}

static void close_services(void *self)
{
	struct services *all = self;
	void *watched;

	for (uint64_t id = 0; (watched = mu_map_next_u64(&all->jobs, id, &id)); id++)
		free(watched);
	mu_map_clear(&all->jobs);
}

const struct check services_check = {.state_bytes = sizeof(struct services),
				     .before = before,
				     .after = after,
				     .at_rest = at_rest,
				     .close = close_services};
