/* log/ctld/rpc/node_identity.h: only the agent that a node is registered with gets its jobs.
 *
 * An unknown boot of a node that was heard a moment ago is either a quick reboot or a second host. So it is challenged:
 * it waits for a few seconds, while all controllers ask the registered agent to register again. If that one does, the
 * leader adds the rival to its event, and the state records the conflict (sched/apply/boots.h). If not, the new boot
 * registers as usual. Core thread only. */
#ifndef LOG_CTLD_RPC_NODE_IDENTITY_H
#define LOG_CTLD_RPC_NODE_IDENTITY_H

#include "log/ctld/runtime/req.h"

enum ctl_identity {
	CTL_IDENTITY_OWN,      /* it may see the node's orders */
	CTL_IDENTITY_REPLACED, /* it must be told to end all its jobs, and to register */
	CTL_IDENTITY_ANSWERED, /* the request has been refused, and is freed */
};

/* Judges the sender of REQ, a poll for the node of ROW. */
enum ctl_identity ctl_identity_check_poll(struct ctl *c, struct ctl_req *req, const Mu__NodeRow *row);
/* Whether the registered agent must register again, to show that it is alive. */
bool ctl_identity_is_challenged(const Mu__NodeRow *row);
/* On the leader: sets the rival of REGISTRATION, or clears it. ARENA is the request's. */
void ctl_identity_set_rival(const struct ctl *c, Mu__NodeRegistered *registration, struct mu_arena *arena);
/* Whether REQ, a report, comes from an agent that has been replaced, and so is not about the node's runs. */
bool ctl_identity_ignores_report(struct ctl *c, const struct ctl_req *req);
/* On the leader: REQ is refused with RESYNC. Takes the node out of service if it follows another cluster. */
void ctl_identity_note_resync(struct ctl *c, const struct ctl_req *req, const Mu__LogPosition *resync);

void ctl_identity_from_peer(struct ctl *c, struct mu_view bytes);
void ctl_identity_housekeeping(void);

#endif
