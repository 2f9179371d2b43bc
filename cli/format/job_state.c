/* cli/format/job_state.c: the state of a job by the name that people know it by. */
#include "cli/format/column.h"
#include "proto/value/errand.h"
#include "proto/value/states.h"

uint32_t cli_job_state(const Mu__JobRow *j)
{
	if (mu_job_configures(j->state, j->errands))
		return JOB_CONFIGURING;
	if (j->state == JOB_RUNNING && j->stopped)
		return JOB_STOPPED;
	if (j->resume_phase == MU__RESUME_PHASE__RESUME_EXPEDITING)
		return JOB_EXPEDITING;
	return j->state == JOB_PENDING && j->special_exit ? JOB_SPECIAL_EXIT : j->state;
}

int64_t cli_job_accrue_usec(const Mu__JobRow *j)
{
	if (j->accrue_usec < 0 || !j->eligible_usec)
		return 0;
	return j->accrue_usec > j->eligible_usec ? j->accrue_usec : j->eligible_usec;
}

const char *cli_job_counted_licenses(const Mu__JobRow *j)
{
	if (j->licenses_changed && j->start_usec)
		return j->licenses_at_start;
	return j->spec ? j->spec->licenses : NULL;
}
