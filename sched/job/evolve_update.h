/* sched/job/evolve_update.h: interface of evolve_update.c. */
#ifndef SCHED_APPLY_EVOLVE_UPDATE_H
#define SCHED_APPLY_EVOLVE_UPDATE_H

#include "proto/schema/wire.pb-c.h"
#include "sched/record/state.h"

/* Another spec that asks for the same of nodes. */
void sch__job_swap_spec(struct sch_state *st, struct sch_job *j, const Mu__JobSpec *merged);
/* A slice of WORK_JOB_REQUEST for a JobUpdate; true after the last. */
bool sch__job_update_slice(struct sch_ev *ev, Mu__WorkRow *row);
/* For an update of an array that is not applied yet: see sch__request_refusals. */
size_t sch__job_update_refusals(struct sch_ev *ev, Mu__JobVerdict ***ret);
/* The place at the head of the queue is for the request that a node interrupted, not for a new one. */
void sch__leave_head_of_queue(struct sch_ev *ev, const struct sch_job *j);

#endif
