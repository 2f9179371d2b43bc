/* sched/state/job_ids.h: issues job IDs.
 *
 * After MaxJobId a new cycle begins at FirstJobId, and IDs that a job or array in the state has are skipped. Two things
 * keep the jobs that share an ID apart:
 *
 * - A job's runs are numbered from its run_base on, which is above every number that earlier jobs with its ID used. So
 *   a job ID and an attempt name one run for ever: in orders, spools, step keys and job records.
 * - A job keeps the cycle of its submission, which orders it before the jobs of later cycles. */
#ifndef SCHED_STATE_JOB_IDS_H
#define SCHED_STATE_JOB_IDS_H

#include "sched/record/state.h"

/* At least this many IDs are free; 0 only if none is. */
uint32_t sch__job_ids_left(const struct sch_state *st);
/* Gives J the next free ID. There must be one. */
void sch__job_id_take(struct sch_state *st, struct sch_job *j);
/* The number of J's next run. */
uint32_t sch__next_attempt(const struct sch_job *j);

#endif
