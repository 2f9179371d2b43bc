/* sched/apply/evolve_node.h: interface of evolve_node.c. */
#ifndef SCHED_APPLY_EVOLVE_NODE_H
#define SCHED_APPLY_EVOLVE_NODE_H

#include "sched/record/state.h"

void sch__node_release_all(struct sch_ev *ev,
			   struct sch_node *n); /* everything held on it is free: fenced or another boot */
void sch__node_give_up(struct sch_ev *ev, struct sch_node *n, const char *reason);

/* Gives the ROW of a new node the State and Reason of its line C. */
void sch__node_initial_state(const struct sch_state *st, Mu__NodeRow *row, const Mu__NodeConf *c);
/* Before CONFIG is applied: takes the nodes out of service whose State becomes DRAIN, FAIL or DOWN there. The last
 * also only drains, so that a reconfiguration ends no job. */
void sch__nodes_follow_config(struct sch_ev *ev, const Mu__Config *config);

/* Checks the CpuBind of an update, if it has one: 0 or MU_EINVAL. */
int sch__node_cpu_bind_check(const struct sch_state *st, const Mu__NodeUpdate *u, struct mu_err *err);
void sch__node_key_set(struct sch_ev *ev, char *node, ProtobufCBinaryData key);
/* A slice of WORK_NODE_UPDATE; true after the last. */
bool sch__node_update_slice(struct sch_ev *ev, Mu__WorkRow *row);
void sch__nodes_resume(struct sch_ev *ev); /* those whose moment has come */
const struct sch_node_effects *sch__node_effects(void);
/* Replaces *DST, a field of a row, by a copy of SRC. */
void sch__set_bytes(ProtobufCBinaryData *dst, protobuf_c_boolean *has, const ProtobufCBinaryData *src);

#endif
