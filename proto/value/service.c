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
