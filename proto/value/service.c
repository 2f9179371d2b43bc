/* proto/value/service.c: see service.h. */
#include "proto/value/service.h"

#include <string.h>

#include "proto/base/min_max.h"
#include "proto/value/states.h"

enum { FIRST_DELAY_SEC = 5, DOUBLINGS_MAX = 6 };

/* ---- services ---- */

struct mu_service_terms mu_service_terms(const Mu__JobSpec *spec)
{
	enum { SCALE_DOWN_SEC = 300, READY_TIMEOUT_SEC = 1800, TRIAL_SEC = 60, DRAIN_SEC = 300 };

	return (struct mu_service_terms){
	    .min_replicas = spec->replicas,
	    .max_replicas = MU_MAX(spec->replicas, spec->replicas_max),
	    .target_load = MU_MAX(spec->target_load, 1U),
	    .scale_down_sec = spec->has_scale_down_sec ? spec->scale_down_sec : SCALE_DOWN_SEC,
	    .ready_timeout_sec = spec->ready_timeout_sec ? spec->ready_timeout_sec : READY_TIMEOUT_SEC,
	    .trial_sec = spec->has_trial_sec ? spec->trial_sec : TRIAL_SEC,
	    .drain_sec = spec->has_drain_sec ? spec->drain_sec : DRAIN_SEC,
	    .signal_sec = spec->signal_before_sec,
	    .has_drain_time = spec->has_drain_sec,
	    .has_signal = spec->signal_number != 0,
	    .has_ready_timeout = spec->ready_timeout_sec != 0,
	    .allows_gap = spec->allows_gap};
}

uint32_t mu_service_wanted(const struct mu_service_terms *terms, const Mu__ServiceState *service)
{
	uint32_t count = service->is_asleep ? 0 : MU_MAX(service->scaled, 1U);

	return MU_MAX(terms->min_replicas, MU_MIN(count, terms->max_replicas));
}

void mu_service_replicas_print(const Mu__JobRow *job, struct mu_buf *out)
{
	if (!job->service || !job->spec)
		return;
	mu_buf_printf(out, "%u", job->spec->replicas);
	if (job->spec->replicas_max > job->spec->replicas)
		mu_buf_printf(out, "-%u", job->spec->replicas_max);
}

Mu__ServiceCondition mu_service_condition(const Mu__ServiceState *service, uint32_t wanted, uint32_t ready)
{
	if (!wanted)
		return MU_CONDITION(IDLE);
	if (ready)
		return ready < wanted ? MU_CONDITION(DEGRADED) : MU_CONDITION(READY);
	/* Only the scheduler knows whether this is as planned, and it may not have judged yet. */
	bool is_down =
	    service->condition_usec ? service->condition == MU_CONDITION(DOWN) : service->start_sec != 0;

	return is_down ? MU_CONDITION(DOWN) : MU_CONDITION(STARTING);
}

const char *mu_service_condition_word(Mu__ServiceCondition condition)
{
	static const char *const words[] = {[MU_CONDITION(STARTING)] = "Starting",
					    [MU_CONDITION(READY)] = "Ready",
					    [MU_CONDITION(DEGRADED)] = "Degraded",
					    [MU_CONDITION(DOWN)] = "Down",
					    [MU_CONDITION(IDLE)] = "Idle"};

	return (size_t)condition < sizeof words / sizeof *words ? words[condition] : "Unknown";
}

int64_t mu_service_delay_sec(const Mu__ServiceState *service)
{
	if (!service->failures)
		return 0;
	return (int64_t)FIRST_DELAY_SEC << MU_MIN(service->failures - 1, DOUBLINGS_MAX);
}

bool mu_service_is_refused(const Mu__ServiceState *service, int64_t now_usec)
{
	/* A refusal that was not renewed at the next retry is out of date. */
	return service->refusal &&
	       (now_usec - service->refused_usec) / 1000000 < INT64_C(2) * MU_SERVICE_RETRY_SEC;
}

static void describe_failure(const Mu__Release *release, struct mu_buf *out)
{
	switch (release->failure) {
	case MU_RELEASE_FAILURE(NO_ROOM):
		mu_buf_printf(out, "replica %u found no room", release->failed_job);
		break;
	case MU_RELEASE_FAILURE(WITHDRAWN):
		mu_buf_printf(out, "replica %u was cancelled", release->failed_job);
		break;
	case MU_RELEASE_FAILURE(REFUSED):
		mu_buf_str(out, "its options are no longer valid");
		break;
	default:
		mu_buf_printf(out, "a replica failed (see muster why %u)", release->failed_job);
	}
}

void mu_release_describe(const Mu__ServiceState *service, struct mu_buf *out)
{
	const Mu__Release *release = service->release;

	switch (release->phase) {
	case MU_RELEASE_PHASE(TRIAL):
		mu_buf_printf(out, "A new script is on trial as replica %u.", release->job);
		break;
	case MU_RELEASE_PHASE(ROLLING):
		mu_buf_printf(out, "Revision %u is replacing the other replicas.", service->version);
		break;
	case MU_RELEASE_PHASE(FAILED):
		mu_buf_str(out, "The last release has failed, because ");
		describe_failure(release, out);
		mu_buf_printf(out, ". The service has revision %u.", service->version);
		break;
	default:
		mu_buf_printf(out, "Revision %u is rolled out.", service->version);
	}
}

/* ---- replicas ---- */

bool mu_replica_is_ready(const Mu__JobRow *job)
{
	if (!job->replica || !mu_replica_is_listed(job->replica))
		return false;
	return job->state == JOB_RUNNING && !job->preempt_end_usec && !job->stopped;
}

void mu_replica_address_print(const Mu__JobRow *job, struct mu_buf *out)
{
	if (!mu_replica_is_ready(job) || !job->replica->host)
		return;
	if (strchr(job->replica->host, ':'))
		mu_buf_printf(out, "[%s]:%u", job->replica->host, job->replica->port);
	else
		mu_buf_printf(out, "%s:%u", job->replica->host, job->replica->port);
}

static void describe_exit(const Mu__JobRow *job, struct mu_buf *out)
{
	static const char *const causes[] = {
	    [MU_REPLICA_EXIT(SURPLUS)] = "the service has enough others",
	    [MU_REPLICA_EXIT(TIME_LIMIT)] = "its time was running out",
	    [MU_REPLICA_EXIT(NODE)] = "its node or GPU was taken out of service",
	    [MU_REPLICA_EXIT(SCRIPT)] = "the service has another script",
	    [MU_REPLICA_EXIT(SERVICE_ENDED)] = "the service has ended",
	    [MU_REPLICA_EXIT(START_TIMEOUT)] = "it was not ready within --ready-timeout",
	    [MU_REPLICA_EXIT(UNHEALTHY)] = "it was no longer ready",
	    [MU_REPLICA_EXIT(NO_ROOM)] = "it found no room within --ready-timeout"};
	size_t exit = job->replica->exit;

	mu_buf_printf(out, "%s, because %s",
		      mu_job_state_ended(job->state) ? "was stopped" : "is being stopped",
		      exit < sizeof causes / sizeof *causes ? causes[exit] : "it is no longer needed");
	if (job->replica->in_place)
		mu_buf_str(out, "; there was no room to start its successor first");
}

static const char *lapse_text(Mu__ReplicaLapse lapse)
{
	switch (lapse) {
	case MU_LAPSE(PORT):
		return "its own processes no longer hold the port";
	case MU_LAPSE(PROBE):
		return "its health path does not answer with success";
	case MU_LAPSE(SAID):
		return "it has written \"unready\"";
	default:
		return "its node is silent";
	}
}

void mu_replica_describe(const Mu__JobRow *job, struct mu_buf *out)
{
	const Mu__Replica *replica = job->replica;

	if (!replica->version)
		mu_buf_str(out, "has a new script, and ");
	if (replica->exit) {
		describe_exit(job, out);
	} else if (mu_replica_is_ready(job)) {
		mu_buf_str(out, "is ready at ");
		mu_replica_address_print(job, out);
	} else if (job->state == JOB_PENDING) {
		mu_buf_printf(out, "is pending (%s)", mu_job_reason_word(job->reason));
	} else if (mu_job_state_ended(job->state) || job->state == JOB_COMPLETING) {
		mu_buf_str(out, replica->ready_usec ? "ended after it had been ready"
						    : "ended before it was ready");
	} else if (job->preempt_end_usec) {
		mu_buf_str(out, "is being preempted");
	} else if (job->state == JOB_SUSPENDED || job->stopped) {
		mu_buf_str(out, "is suspended");
	} else if (replica->lapse) {
		mu_buf_printf(out, "has left the list, because %s", lapse_text(replica->lapse));
	} else if (replica->ready_usec) {
		mu_buf_str(out, "is ready, but gets no requests in the first half of its trial");
	} else if (job->spec && job->spec->health_path) {
		mu_buf_str(out, "runs, but has not written \"ready PORT\" to $MUSTER_PROGRESS, or does not "
				"answer on its health path yet; see its output");
	} else {
		mu_buf_str(out, "runs, but has not written \"ready PORT\" to $MUSTER_PROGRESS, or does not "
				"hold that port yet; see its output");
	}
}
