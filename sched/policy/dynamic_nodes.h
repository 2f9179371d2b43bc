/* sched/policy/dynamic_nodes.h: the rules for nodes that are created, deleted or assigned to a host at run time.
 *
 * A DYNAMIC_NORM node has no line in the configuration: its row holds its definition. A DYNAMIC_FUTURE node is a
 * FUTURE node that a host has taken. The key of either is removed when the node is deleted or given back, so that
 * another host can take its name. */
#ifndef SCHED_POLICY_DYNAMIC_NODES_H
#define SCHED_POLICY_DYNAMIC_NODES_H

#include "sched/record/state.h"

/* What a NodesChanged event would do. One of the three is set. */
struct sch_node_change {
	Mu__NodeConf **create;
	struct sch_node **remove, *future;
	size_t create_count, remove_count;
};

/* Checks EVENT, except for the bounds of the new nodes' hardware. The lists are in ARENA. */
int sch__dynamic_check(const struct sch_state *st, const Mu__Event *event, struct mu_arena *arena,
		       struct sch_node_change *ret, struct mu_err *err);
int sch__dynamic_admit(const struct sch_state *st, const Mu__Event *event, struct mu_err *err);

/* Removes the rows and keys of the nodes that CHANGE deletes. The caller renumbers the other nodes. */
void sch__dynamic_remove(struct sch_state *st, const struct sch_node_change *change);

/* The definition, in ARENA, that the node of E gets with its new key, or NULL if it keeps its own. Only a stateless node
 * that an agent has created gets one; what an administrator has defined stays. Returns 0, or the fault of the definition. */
int sch__dynamic_redefinition(const struct sch_state *st, const Mu__NodeEnrolled *e, struct mu_arena *arena,
			      Mu__NodeConf **ret, struct mu_err *err);

/* Adds the dynamic nodes to CONFIG, which is expanded and about to be applied. Returns the number of its own nodes,
 * which come first. A dynamic node that CONFIG defines is left to that definition. */
size_t sch__dynamic_keep(struct sch_ev *ev, Mu__Config *config);

/* Makes N the node of HOST, whose agent then enrolls and registers as usual. */
void sch__future_assign(struct sch_ev *ev, struct sch_node *n, const char *host);
/* State=FUTURE, for a node without jobs. The caller indexes N. */
void sch__future_release(struct sch_state *st, struct sch_node *n);

void sch__node_key_drop(struct sch_state *st, const char *name);

#endif
