/* proto/value/prolog_status.h: the exit status of a job that is cancelled because its Prolog has failed. */
#ifndef PROTO_VALUE_PROLOG_STATUS_H
#define PROTO_VALUE_PROLOG_STATUS_H

#include <stdbool.h>

#include "proto/schema/rows.pb-c.h"

/* As in Slurm, the status is 0:54, and root counts as having cancelled the job. */
enum { MU_PROLOG_STATUS_SIGNAL = 54 };

static inline bool mu_job_failed_in_prolog(const Mu__JobRow *job)
{
	return job->has_canceller && !job->cancelled_by && job->exit_signal == MU_PROLOG_STATUS_SIGNAL;
}

#endif
