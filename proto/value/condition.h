/* proto/value/condition.h: the four states of a node's GPUs and links, and the observations that lead to each. */
#ifndef PROTO_VALUE_CONDITION_H
#define PROTO_VALUE_CONDITION_H

#include <stdbool.h>
#include <stdint.h>

#include "proto/base/arena.h"
#include "proto/schema/rows.pb-c.h"

/* In all but the first, the node takes no new jobs. Only a broken GPU can end a run. */
enum mu_device_state { MU_DEVICE_HEALTHY, MU_DEVICE_NOT_READY, MU_DEVICE_UNOBSERVABLE, MU_DEVICE_BROKEN };

/* When the node is drained, so that it has to be resumed. */
enum mu_condition_drain { MU_DRAINS_NEVER, MU_DRAINS_AFTER_GRACE, MU_DRAINS_AT_ONCE };

enum mu_condition {
#define MU_DEVICE_CONDITION(KIND, NAME, state, drain, evidence, text, remedy) MU_##KIND##_##NAME,
#include "proto/value/conditions.def"
#undef MU_DEVICE_CONDITION
	MU_CONDITION_COUNT
};

/* A set of conditions has this bit for each. */
#define MU_CONDITION_BIT(condition) (UINT64_C(1) << (condition))
_Static_assert(MU_CONDITION_COUNT <= 64, "a set of conditions must fit in uint64_t");

enum { MU_NODE_CONDITIONS_MAX = 32 }; /* in a node's row */

struct mu_condition_rule {
	const char *name;
	Mu__ConditionKind kind;
	enum mu_device_state state;
	enum mu_condition_drain drain;
	const char *text, *remedy;
};

/* The row of CONDITION. A number that is out of range counts as an error of the GPUs' driver. */
const struct mu_condition_rule *mu_condition_rule(uint32_t condition);

/* The conditions that NAMES lists, such as "XID,LOST" or "ALL". NAMES may be NULL. */
uint64_t mu_conditions_parse(const char *names);

/* The conditions of STATE. */
uint64_t mu_conditions_in(enum mu_device_state state);

/* The last row of the table that is in SET, or MU_GPU_NONE. */
enum mu_condition mu_conditions_gravest(uint64_t set);

/* "not ready" */
const char *mu_device_state_text(enum mu_device_state state);

/* "report", "hold" or "drain". A fault that NODE shares with many others only holds it. */
const char *mu_condition_effect(const Mu__NodeRow *node, const Mu__NodeCondition *condition);

/* Whether a condition of a link keeps jobs off NODE, which is a packed row. */
bool mu_node_has_link_fault(const Mu__NodeRow *node);

/* "mlx5_0/1: the port is down" */
char *mu_condition_text(const Mu__NodeCondition *condition, struct mu_arena *arena);

#endif
