/* sched/node/gpu_fault_row.h: the fault of a node's GPU or link that awaits its review (sched/job/gpu_faults.h). */
#ifndef SCHED_NODE_GPU_FAULT_ROW_H
#define SCHED_NODE_GPU_FAULT_ROW_H

#include "sched/record/state.h"

/* N has reported FAULT, the reason for a drain. It arose under JOB of the user UID, or under none if JOB is 0.
 * The text, time and job of an earlier one stay. */
void sch__gpu_fault_set(struct sch_ev *ev, struct sch_node *n, const char *fault, uint32_t job, uint32_t uid);
/* The fault of a GPU replaces that of a link, but not the reverse. Of an earlier fault of a link, only the time stays. */
void sch__link_fault_set(struct sch_ev *ev, struct sch_node *n, const char *condition, const char *fault);
void sch__gpu_fault_clear(struct sch_ev *ev, struct sch_node *n);

/* Asks for a review at the first whole second from USEC on. */
void sch__gpu_review_at(struct sch_state *st, int64_t usec);

#endif
