/* sched/node/power_programs.h: the programs that the leader and the agents are to run for a node's power.
 * The leader finds its own with sch_power_nodes (sched/sched.h). */
#ifndef SCHED_NODE_POWER_PROGRAMS_H
#define SCHED_NODE_POWER_PROGRAMS_H

#include "sched/record/state.h"

/* Applies the event, a PowerProgramRun. */
void sch__power_program_run(struct sch_ev *ev);

/* Call this before NODES are deleted. It makes SuspendProgram due for the cloud nodes that are on, and keeps the names of
 * all for which that program is due, so that no instance outlives its node. */
void sch__power_nodes_deleted(struct sch_ev *ev, struct sch_node *const *nodes, size_t count);

/* A new node with such a name takes over the due program, and is POWERING_DOWN. It therefore gets no job, and is not
 * resumed, while the instance of that name is being ended. */
void sch__power_inherit_suspends(struct sch_ev *ev);

/* Adds to SET the reboot that N's agent is to run, if there is one. SET borrows from the state. */
void sch__reboot_order(const struct sch_state *st, const struct sch_node *n, Mu__OrderSet *set);

#endif
