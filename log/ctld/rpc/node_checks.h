/* log/ctld/rpc/node_checks.h: the controller's part of muster doctor --nodes. Core thread.
 *
 * The command repeats the control request check-nodes at every controller, with an ID and the nodes that it still
 * waits for. A controller passes the ID on to each of these agents that polls it. The agent checks its host and sends
 * the findings with a poll, and the next request collects them. A later ID answers an earlier one too. Nothing is
 * replicated, and all of it is forgotten a while after the last request. */
#ifndef LOG_CTLD_RPC_NODE_CHECKS_H
#define LOG_CTLD_RPC_NODE_CHECKS_H

#include "log/ctld/runtime/req.h"

/* Answers and frees REQ, a check-nodes from an operator. */
void ctl_node_checks_ask(struct ctl *c, struct ctl_req *req);

/* Whether NODE has not been told of the latest ID yet. */
bool ctl_node_checks_is_new(const char *node);

/* Adds the ID, if NODE has not answered it, to REPLY, which is about to be sent to its agent. */
void ctl_node_checks_tell(const char *node, Mu__Reply *reply);

/* Keeps a copy of CHECK, which may be NULL, from a poll of NODE. */
void ctl_node_checks_take(const char *node, const Mu__NodeCheck *check);

void ctl_node_checks_housekeeping(void);

#endif
