/* exec/agent/host_check.h: the node's part of muster doctor --nodes; see log/ctld/rpc/node_checks.h. The checks run in
 * a process of their own, one at a time, so the agent never waits for them. */
#ifndef EXEC_AGENT_HOST_CHECK_H
#define EXEC_AGENT_HOST_CHECK_H

#include "exec/agent/runtime/agent.h"

/* Takes the check_id of a reply to a poll, which is 0 if the controller wants nothing more. */
void host_check_follow(const struct agent *a, uint64_t id);

/* Whether PID was the process of the checks. */
bool host_check_reaped(pid_t pid);

/* Whether findings are still to come, so that a poll should not wait for long. */
bool host_check_is_running(void);

/* The findings to send with a poll, or NULL. They are valid until the next call of another function. */
Mu__NodeCheck *host_check_result(void);

#endif
