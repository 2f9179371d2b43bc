/* sched/fault/resume.h: automatic resume, sbatch --requeue=expedite.
 *
 *     RUNNING -- fails --> CHECKING -- a node is to blame --> EXPEDITING -- starts --> RUNNING
 *                             '-- all nodes are healthy --> FAILED
 *
 * In each of the two phases the job keeps its healthy nodes for expedited_keep_time (sched/backfill/charges.h).
 * An expedited run gets a new time limit ahead of the queue. So nothing that the owner can bring about at will leads
 * there: neither scontrol requeue, nor an exit code, nor idle GPUs. */
#ifndef SCHED_FAULT_RESUME_H
#define SCHED_FAULT_RESUME_H

#include "sched/record/state.h"

/* Refuses a submission with --requeue=expedite where that is not enabled. */
int sch__resume_check(const struct sch_state *st, const Mu__JobSpec *spec, struct mu_err *err);

/* Whether J asks for automatic resume, or its partition does. */
bool sch__resume_wanted(const struct sch_state *st, const struct sch_job *j);

/* Call after each change of the state of J. */
void sch__resume_follow_state(struct sch_state *st, struct sch_job *j);

void sch__resume_expedite(struct sch_state *st, struct sch_job *j);

/* No component of J is checked or expedited any longer. Priorities are left to the caller. */
void sch__resume_give_up(struct sch_state *st, const struct sch_job *j);

/* Frees the nodes that have been kept for long enough. */
void sch__resume_expire(struct sch_ev *ev);

/* Fills in what the nodes do for J. ORDER has its own copy of the spec. */
void sch__resume_order(const struct sch_state *st, const struct sch_job *j, Mu__AttemptOrder *order);

#endif
