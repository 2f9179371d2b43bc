/* sched/apply/boots.h: a node is served by one agent, of one boot.
 *
 * A boot ID never returns, and neither does an agent that was restarted. So when one that has been replaced registers
 * again, two hosts use the node's name and key. The same is true when the registered agent answers while another boot
 * waits to take its place (NodeRegistered.rival). The node is then drained and stays with the registered agent, whose
 * jobs go on. The other agent gets the node only after the registered one has fallen silent.
 *
 * Below SCH_LEVEL_CLONES, and for events without an address, nothing is remembered. */
#ifndef SCHED_APPLY_BOOTS_H
#define SCHED_APPLY_BOOTS_H

#include "sched/record/state.h"

/* Handles the event, a registration of N, if it comes from an agent that may not have the node. Returns whether it
 * did, and then the verdict in RET_CODE. */
bool sch__boots_reject(struct sch_ev *ev, struct sch_node *n, int *ret_code);

/* Remembers the agent that the event replaces. Call this before the row of N changes. */
void sch__boots_replace(struct sch_ev *ev, struct sch_node *n);

/* Drains N if the event, a registration that has been applied, names a rival. */
void sch__boots_note_rival(struct sch_ev *ev, struct sch_node *n);

#endif
