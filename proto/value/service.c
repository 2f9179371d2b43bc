/* proto/value/service.c: see service.h. */
#include "proto/value/service.h"

#include <string.h>

#include "proto/base/min_max.h"
#include "proto/value/states.h"

enum { FIRST_DELAY_SEC = 5, DOUBLINGS_MAX = 6 };

bool mu_replica_is_ready(const Mu__JobRow *job)
{
	const Mu__Replica *replica = job->replica;

	if (!replica || !replica->ready_usec || replica->withdrawn_usec)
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

static void describe_exit(const Mu__JobRow *job, struct mu_buf *out)
{
	static const char *const causes[] = {
	    [MU__REPLICA_EXIT__REPLICA_SURPLUS] = "the service has enough others",
	    [MU__REPLICA_EXIT__REPLICA_TIME_LIMIT] = "its time was running out",
	    [MU__REPLICA_EXIT__REPLICA_NODE] = "its node or GPU was taken out of service",
	    [MU__REPLICA_EXIT__REPLICA_SCRIPT] = "the service has a new script",
	    [MU__REPLICA_EXIT__REPLICA_SERVICE_ENDED] = "the service has ended"};
	size_t exit = job->replica->exit;

	mu_buf_printf(out, "%s, because %s",
		      mu_job_state_ended(job->state) ? "was stopped" : "is being stopped",
		      exit < sizeof causes / sizeof *causes ? causes[exit] : "it is no longer needed");
	if (job->replica->in_place)
		mu_buf_str(out, "; there was no room to start its successor first");
}

void mu_replica_describe(const Mu__JobRow *job, struct mu_buf *out)
{
	if (!job->replica->version)
		mu_buf_str(out, "has a new script, and ");
	if (job->replica->exit) {
		describe_exit(job, out);
	} else if (mu_replica_is_ready(job)) {
		mu_buf_str(out, "is ready at ");
		mu_replica_address_print(job, out);
	} else if (job->state == JOB_PENDING) {
		mu_buf_printf(out, "is pending (%s)", mu_job_reason_word(job->reason));
	} else if (mu_job_state_ended(job->state) || job->state == JOB_COMPLETING) {
		mu_buf_str(out, job->replica->ready_usec ? "was ready until it ended"
							 : "ended before it was ready");
	} else if (job->preempt_end_usec) {
		mu_buf_str(out, "is being preempted");
	} else if (job->state == JOB_SUSPENDED || job->stopped) {
		mu_buf_str(out, "is suspended");
	} else {
		mu_buf_str(out, "runs, but has not written \"ready PORT\" to $MUSTER_PROGRESS yet");
	}
}
