/* sched/node/reboot.h: reboots for scontrol reboot and for jobs with --reboot.
 *
 *   REBOOT_REQUESTED --(no jobs)--> DOWN+REBOOT_ISSUED --(new boot registers)--> NextState
 *                                                      --(ResumeTimeout)-------> DOWN
 *
 * A job's reboot shows as POWERING_UP instead, since the node stays allocated. The callers record the
 * changes with sch__node_changed. */
#ifndef SCHED_NODE_REBOOT_H
#define SCHED_NODE_REBOOT_H

#include "sched/node/transition.h"

/* False for a node that is off, about to be, or has a reboot pending. */
bool sch__reboot_applies(const struct sch_node *n);
void sch__reboot_request(struct sch_ev *ev, struct sch_node *n, const Mu__NodeUpdate *u);

/* Forgets an operator's reboot, whether or not it was issued. */
void sch__reboot_cancel(struct sch_ev *ev, struct sch_node *n);

/* Issues a requested reboot if nothing runs on N. True if it changed N. */
bool sch__reboot_issue(struct sch_ev *ev, struct sch_node *n);

/* N has registered after a new boot. */
void sch__reboot_complete(struct sch_ev *ev, struct sch_node *n);

void sch__reboot_time_out(struct sch_ev *ev, struct sch_node *n, const struct sch_node_effects *effects);

#endif
