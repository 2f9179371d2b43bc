/* log/ctld/rpc/old_agent.h: keeps the jobs of a node whose agent is refused for its release.
 *
 * Such an agent gets no orders, so it starts and ends nothing, and it keeps its reports for its successor. Its refused
 * polls still show that the node is alive, and so count as heartbeats. The controller also repeats the node's last
 * registration, with the refusal as the node's fault. That keeps new jobs away and gives sinfo -R its reason, until the
 * upgraded agent registers.
 *
 * A node that is not in service, or that has rebooted, has no jobs to keep. It is only marked as refused (enroll.h). */
#ifndef LOG_CTLD_RPC_OLD_AGENT_H
#define LOG_CTLD_RPC_OLD_AGENT_H

#include "log/ctld/runtime/req.h"

/* Notes REQ, which a node has signed, and which the caller is about to refuse for its release. Core thread. */
void ctl_old_agent_note(struct ctl *c, struct ctl_req *req);

#endif
