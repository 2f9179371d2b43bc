/* What the owner of a service is promised. It has its replicas or a stated reason, no replica leaves for a drain or a script
 * before its successor is ready unless that is said, none gets a signal while it is listed, and none outlives the service. */
#include "proto/value/service.h"
#include "proto/value/states.h"
#include "tests/site/checks/check.h"

enum { LONGEST_DELAY_SEC = 320, SECOND = 1000000 };

struct services {
	struct mu_map
	    jobs; /* the IDs of services and replicas that have not ended; the values mean nothing */
};

struct count {
	uint32_t ready, coming;
};

static struct count count_replicas(struct story *s, const struct services *all, uint32_t service)
{
	struct count count = {0};

	for (uint64_t id = 0; mu_map_next_u64(&all->jobs, id, &id); id++) {
		const Mu__JobRow *job = sch_job(s->h.st, (uint32_t)id);

		if (!job->replica || job->replica->service != service || !job->replica->version)
			continue;
		if (mu_replica_is_ready(job))
			count.ready++;
		else if (!job->replica->ready_usec &&
			 (job->state == JOB_PENDING || job->state == JOB_RUNNING))
			count.coming++;
	}
	return count;
}

static void before(struct story *s, void *self, const struct check_entry *entry)
{
	const Mu__Decided *d =
	    entry->event->kind_case == MU__EVENT__KIND_DECIDED ? entry->event->decided : NULL;

	for (size_t i = 0; d && i < d->n_service; i++) {
		const Mu__ServiceAction *action = d->service[i];
		const Mu__JobRow *job = sch_job(s->h.st, action->job);
		const Mu__JobRow *service = job->replica ? sch_job(s->h.st, job->replica->service) : NULL;

		if (!service || service->state != JOB_PENDING)
			continue;
		if (action->kind == MU__SERVICE_ACTION__KIND__ADOPT)
			check_count(s, "scripts-adopted", 1);
		if (action->kind != MU__SERVICE_ACTION__KIND__WITHDRAW) {
			if (action->kind != MU__SERVICE_ACTION__KIND__ADOPT && job->replica->version &&
			    mu_replica_is_ready(job))
				check_fail(s, "replica %u is stopped while it is listed", job->id);
			continue;
		}
		bool has_successor = count_replicas(s, self, service->id).ready > service->spec->replicas;

		check_count(s, has_successor ? "replicas-succeeded" : "replicas-replaced-in-place", 1);
		if (!has_successor && !action->in_place &&
		    action->exit != MU__REPLICA_EXIT__REPLICA_TIME_LIMIT)
			check_fail(s, "replica %u leaves without a successor", job->id);
	}
}

static void after(struct story *s, void *self, const struct check_entry *entry)
{
	struct services *all = self;

	for (size_t i = 0; i < s->h.changes.count; i++) {
		if (s->h.changes.v[i].key.kind != SCH_ROW_JOB)
			continue;
		uint32_t id = mu_get_be32(s->h.changes.v[i].key.bytes);
		const Mu__JobRow *job = sch_job(s->h.st, id);

		if (job && (job->service || job->replica) && !mu_job_state_ended(job->state))
			mu_map_put_u64(&all->jobs, id, all);
		else
			mu_map_del_u64(&all->jobs, id);
	}
}

static void check_service(struct story *s, const struct services *all, const Mu__JobRow *job)
{
	struct count count = count_replicas(s, all, job->id);
	int64_t last_usec = s->h.now_usec - (int64_t)LONGEST_DELAY_SEC * SECOND;
	bool has_reason = job->reason != REASON_Service || job->service->failed_usec >= last_usec ||
			  job->service->refused_usec >= last_usec || !job->service->start_sec;

	if (job->state != JOB_PENDING)
		check_fail(s, "service %u has started", job->id);
	if (count.ready > job->spec->replicas || count.ready + count.coming > 2 * job->spec->replicas)
		check_fail(s, "service %u has too many replicas: %u and %u", job->id, count.ready,
			   count.coming);
	if (count.ready + count.coming < job->spec->replicas && !has_reason)
		check_fail(s, "service %u lacks a replica for no reason", job->id);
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
	mu_map_clear(&((struct services *)self)->jobs);
}

const struct check services_check = {.state_bytes = sizeof(struct services),
				     .before = before,
				     .after = after,
				     .at_rest = at_rest,
				     .close = close_services};
