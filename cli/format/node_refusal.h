/* cli/format/node_refusal.h: showing why the controllers refuse a node's agent, or suspect the node. */
#ifndef CLI_FORMAT_NODE_REFUSAL_H
#define CLI_FORMAT_NODE_REFUSAL_H

#include "proto/base/arena.h"
#include "proto/schema/rows.pb-c.h"

/* Puts the refusal of each of the COUNT nodes that has one in front of its reason, in ARENA. A suspect node that
 * has no reason gets its suspicion as one, and drained GPUs are appended. Returns the length of the longest such
 * reason, or 0 if there is none. */
size_t cli_node_show_refusals(Mu__NodeRow *const *nodes, size_t count, struct mu_arena *arena);

#endif
