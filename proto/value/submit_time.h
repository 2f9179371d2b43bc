/* proto/value/submit_time.h: the submit time that Slurm's commands show. Pure. */
#ifndef PROTO_VALUE_SUBMIT_TIME_H
#define PROTO_VALUE_SUBMIT_TIME_H

#include "proto/schema/rows.pb-c.h"

/* A requeue resets it, so each run in the accounting records has its own. JobRow.submit_usec stays the first. */
static inline int64_t mu_job_submit_usec(const Mu__JobRow *job)
{
	return job->requeue_usec > job->submit_usec ? job->requeue_usec : job->submit_usec;
}

#endif
