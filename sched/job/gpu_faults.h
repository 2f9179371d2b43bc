/* sched/job/gpu_faults.h: when the fault of a GPU or a link ends runs and drains its node, from SCH_LEVEL_GPU_STATES on.
 *
 * A fault holds its node at once (sched/state/gpu_hold.h). What cannot be undone waits for the reports of the other
 * nodes: runs on broken GPUs end after a few seconds, and the node is drained after a minute. If most GPU nodes have a
 * fault by then, it is common. A common fault drains no node, and ends runs only after MusterOutageHold, or once an
 * operator has set the node to FAIL. From SCH_LEVEL_GPU_OVERRIDES on, the drain limits apply to a fault that arose under
 * a job. A node that they keep from being drained is held for as long as it reports the fault.
 *
 * A condition of a link that will not end by itself is a fault too. It ends no run, it is common during an outage of the
 * fabric (sched/node/fabric_outage.h), and MusterDrainPercent always applies to it.
 *
 * A review visits every node. Reviews are due at whole seconds, so many faults share one. */
#ifndef SCHED_JOB_GPU_FAULTS_H
#define SCHED_JOB_GPU_FAULTS_H

#include "sched/record/state.h"

/* N has registered with R. BROKEN describes its newly broken GPUs, or is NULL.
 * WAS_FAULTY is whether its previous registration reported a fault. */
void sch__gpus_registered(struct sch_ev *ev, struct sch_node *n, const Mu__NodeRegistered *r,
			  const char *broken, bool was_faulty);
/* Whether U is an operator's resume that overrules the conditions of GPUs. That of a site program does not. */
bool sch__gpus_are_overruled(const struct sch_state *st, const Mu__NodeUpdate *u);
/* Applies such a resume to N, and orders its agent to follow. */
void sch__gpus_overrule(struct sch_ev *ev, struct sch_node *n);
/* An operator has set the state of N. If it was RESUMED, a fault that is over no longer drains it. */
void sch__gpu_fault_follow_update(struct sch_ev *ev, struct sch_node *n, bool resumed);
/* For each Tick. */
void sch__gpu_faults_review(struct sch_ev *ev);

#endif
