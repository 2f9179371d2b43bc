/* sched/node/power.h: power saving.
 *
 *   up --(idle for SuspendTime, or POWER_DOWN)--> POWERING_DOWN --(SuspendTimeout)--> POWERED_DOWN
 *   POWERED_DOWN --(a job, or POWER_UP)--> POWERING_UP --(a new agent registers)--> up
 *                                                      --(ResumeTimeout)---------> DOWN+POWERED_DOWN
 *
 * A review in a Tick makes the transitions that are due, in time linear in the number of nodes, and stores
 * when the next one is due. A transition that needs a program marks the node; the leader runs the program
 * and logs PowerProgramRun, which clears the mark. A marked node starts no other transition, so two programs
 * never act on a node at once. A new leader finds the same marks, and every timeout starts again with it. */
#ifndef SCHED_NODE_POWER_H
#define SCHED_NODE_POWER_H

#include "sched/node/transition.h"

/* After the configuration, the set of nodes or the feature version has changed. */
void sch__power_configure(struct sch_ev *ev);

bool sch__power_review_is_due(const struct sch_ev *ev);

/* With FENCING, some node must be up to run FenceProgram. */
void sch__power_review(struct sch_ev *ev, bool fencing, const struct sch_node_effects *effects);

/* J has just been given its nodes in partition P. Requests what they must do for it. */
void sch__power_job_started(struct sch_ev *ev, struct sch_job *j, const struct sch_part *p);

/* The repair record of N has changed. PowerDownOnIdle waits until N is back in service or given up. */
void sch__power_follow_repair(struct sch_node *n);

/* Whether all nodes of J are ready for it to begin. */
bool sch__power_job_can_begin(const struct sch_state *st, const struct sch_job *j);

/* Whether a new boot of N is no failure. */
bool sch__power_expects_boot(const struct sch_node *n);

/* N has registered: from a new agent process if RESTARTED, and after a new boot if REBOOTED. */
void sch__power_registered(struct sch_ev *ev, struct sch_node *n, bool restarted, bool rebooted);

/* A simulation runs no programs and reviews nothing: its nodes that are off boot in no time. This marks those
 * that are off in REAL, so that their silence and their next boot are no failures in IMAGINED. */
void sch__power_mirror(struct sch_state *imagined, const struct sch_state *real);

/* Ends POWERING_DOWN. */
void sch__power_finish_suspend(struct sch_ev *ev, struct sch_node *n);

#endif
