/* log/ctld/runtime/generation.h: compares the log that a node has followed with this controller's.
 *
 * Replies name the cluster and the generation (log/raft/generation.h), and an agent repeats them in each request with
 * the position of its latest orders. A request that rests on another history is never executed, because its job IDs may
 * mean other jobs. The leader tells the agent where to continue (exec/agent/resync.h). All of this is outside the
 * replicated state, so it works at every feature version. Core thread, unless noted. */
#ifndef LOG_CTLD_RUNTIME_GENERATION_H
#define LOG_CTLD_RUNTIME_GENERATION_H

#include "log/ctld/runtime/ctld.h"

enum ctl_generation_verdict {
	CTL_GENERATION_SAME,
	CTL_GENERATION_ASK_LEADER, /* only the leader knows where the log ends */
	CTL_GENERATION_CONFIRM,	   /* this is the leader: check again with ctl_req.leader_confirmed */
	CTL_GENERATION_REFUSE
};

/* This controller leads, and POS is its first entry. */
void ctl_generation_elected(struct ctl *c, uint64_t pos);
void ctl_generation_housekeeping(struct ctl *c);
/* If this controller has found that its directory is an old copy, returns the time of that copy, once, with the first
 * position after it. Otherwise 0. */
int64_t ctl_generation_take_reverted_usec(uint64_t *ret_pos);
/* Only a node can show that to a cluster's only controller. True from its start until one reports, for a few seconds at most. */
bool ctl_generation_awaits_witness(const struct ctl *c);
/* With CTL_GENERATION_REFUSE, RET_REFUSAL is the reply to REQ. */
enum ctl_generation_verdict ctl_generation_check(struct ctl *c, struct ctl_req *req, Mu__Reply *ret_refusal);
/* The value of Reply.origin, or NULL while this is no member of a cluster. Any thread. */
Mu__LogPosition *ctl_generation_origin(struct mu_arena *arena);
/* Whether this process has ever known a leader. Any thread. */
bool ctl_generation_has_had_leader(void);

#endif
