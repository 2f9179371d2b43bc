/* sched/state/job_ids.h: issues job IDs.
 *
 * After MaxJobId a new cycle begins at FirstJobId, and IDs that a job or array in the state has are skipped. Two things
 * keep the jobs that share an ID apart:
 *
 * - A job's runs are numbered from its run_base on, which is above every number that earlier jobs with its ID used. So
 *   a job ID and an attempt name one run for ever: in orders, spools, step keys and job records.
 * - A job keeps the cycle of its submission, which orders it before the jobs of later cycles. The queues are
 *   rebuilt after an event that begins a cycle. */
#ifndef SCHED_STATE_JOB_IDS_H
#define SCHED_STATE_JOB_IDS_H

#include "sched/record/state.h"

/* At least this many IDs are free; 0 only if none is. */
uint32_t sch__job_ids_left(const struct sch_state *st);
/* Fails unless COUNT consecutive IDs are free. */
int sch__job_ids_check(const struct sch_state *st, uint32_t count, struct mu_err *err);
/* The first of the next COUNT consecutive free IDs; 0 if there are none. */
uint32_t sch__job_ids_find(const struct sch_state *st, uint32_t count);
/* Moves the counter to those, which must exist, and returns the first. */
uint32_t sch__job_ids_seek(struct sch_state *st, uint32_t count);
/* Gives J the next free ID. There must be one. */
void sch__job_id_take(struct sch_state *st, struct sch_job *j);
/* J leaves the state. */
void sch__job_id_release(struct sch_state *st, const struct sch_job *j);
/* The number of J's next run. */
uint32_t sch__next_attempt(const struct sch_job *j);

#endif
