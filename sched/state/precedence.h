/* sched/state/precedence.h: interface of precedence.c. */
#ifndef SCHED_STATE_PRECEDENCE_H
#define SCHED_STATE_PRECEDENCE_H

#include "sched/record/state.h"

enum { SCH_RANKED_ID_BITS = 30 }; /* ranks take the rest of an id's place in a key */
enum { SCH_CYCLE_ID_BITS = 26 };  /* once IDs have wrapped, the job's cycle takes the bits between the two */
uint32_t sch__preempt_rank(const struct sch_state *st, const struct sch_job *j);
/* Where J stands, or would stand, in a queue: the smaller, the earlier. And where a pass goes on. */
uint64_t sch__queue_key(const struct sch_state *st, const struct sch_job *j);
/* A key ahead of all jobs with the preemption rank of J, and behind those with a higher one. */
uint64_t sch__first_key_of_rank(const struct sch_state *st, const struct sch_job *j);
/* J's own priority is that in its first partition. In another it differs by the partition factor's points. */
uint32_t sch__priority_in(const struct sch_state *st, const struct sch_job *j, const struct sch_part *part);
/* The key under which J, whose queue_key is current, enters PART's queue. */
uint64_t sch__queue_key_in(const struct sch_state *st, const struct sch_job *j, const struct sch_part *part);
uint64_t sch__cursor_key(const struct sch_state *st);
/* After the keys have changed. Long queues follow in slices of WORK_REORDER. */
void sch__queues_rebuild(struct sch_state *st);
bool sch__queues_reorder_slice(struct sch_ev *ev, Mu__WorkRow *row);
void sch__order_again(struct sch_state *st); /* after QOS, the configuration or the level changed */

#endif
