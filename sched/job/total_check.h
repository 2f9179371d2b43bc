/* sched/job/total_check.h: admission of the totals of generic resources other than GPUs. */
#ifndef SCHED_JOB_TOTAL_CHECK_H
#define SCHED_JOB_TOTAL_CHECK_H

#include "proto/layout/request.h"
#include "sched/record/state.h"

/* Checks the totals of SPEC against its other counts, and gives COUNTS the nodes that they need. The names and amounts
 * of all its generic resources have been checked before. 0 or MU_EGRES. */
int sch__totals_check(const struct sch_state *st, const Mu__JobSpec *spec, struct mu_job_counts *counts,
		      struct mu_err *err);

#endif
