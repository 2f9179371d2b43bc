/* sched/state/idle_mark.h: stores the nodes' reports of idle GPUs, and the marks that the leader decides.
 *
 *   1. Each node reports when the run has been idle there for its IdleGpuTime (exec/agent/launch/idle_watch.h).
 *   2. When all have, a cycle marks the job (sched/backfill/idle_gpus.h).
 *   3. Its first node warns it, and reports when the warning time is over. It may then be preempted.
 *
 * Only nodes measure time. A mark stands only while every report does, so any change of one lifts it at once. A node's order
 * has its stored report, and the node repeats one that was forgotten. Nothing changes once the run is being preempted. */
#ifndef SCHED_STATE_IDLE_MARK_H
#define SCHED_STATE_IDLE_MARK_H

#include "sched/record/state.h"

/* REPORT, which may be NULL, is from the node of A, about J's present run. */
void sch__idle_gpus_reported(struct sch_ev *ev, struct sch_job *j, struct sch_alloc *a,
			     const Mu__IdleGpuReport *report);
void sch__idle_gpus_decided(struct sch_ev *ev, const Mu__IdleGpuDecision *decision);
/* For a node that was not watching or not heard: its GPUs may have been used meanwhile. */
void sch__idle_gpus_forget_node(struct sch_ev *ev, const struct sch_node *n);
/* Lifts all marks, after a time in which no node could report. */
void sch__idle_gpus_forget_all(struct sch_ev *ev);

/* The shortest idle time that the nodes of all components of the living J have reported; 0 unless it runs, and all have. */
uint32_t sch__idle_gpus_reported_sec(const struct sch_state *st, const struct sch_job *j);

/* Updates the entry of the living J in st->idle_gpus. */
static inline void sch__idle_gpus_index(struct sch_state *st, struct sch_job *j)
{
	if (j->run->alloc_count && j->run->alloc[0].idle_gpu_sec)
		mu_map_put_u64(&st->idle_gpus, j->id, j);
	else
		mu_map_del_u64(&st->idle_gpus, j->id);
}

#endif
