/* log/raft/guard_repair.h: the guard's rules for a server whose storage is being repaired. For guard.c only.
 *
 * A server that lost its log has forgotten its term, its vote and what it acknowledged. So:
 *  1. It does not vote or campaign.
 *  2. It answers no leader until one has sent to it steadily for four election timeouts. A leader steps down within
 *     two if no majority answers, so this one has a majority without us and was not deposed in a term we forgot.
 *  3. It votes again from the next term, once it has stored all that this leader may have counted on.
 *
 * A server that gave up its log because it diverged has forgotten nothing: it noted a floor first. It follows a leader
 * at once, and votes in later terms for candidates whose log reaches the floor. A majority can diverge together. */
#ifndef LOG_RAFT_GUARD_REPAIR_H
#define LOG_RAFT_GUARD_REPAIR_H

#include "log/raft/guard.h"

struct guard_repair {
	raft_term term;		 /* of the latest leader heard */
	raft_time since, latest; /* when its steady sending began, and its last message */
	raft_index target;	 /* the highest index that it expected us to have */
	bool trusted;
	raft_term diverged_term; /* of the leader that contradicted us */
};

/* Whether the core may see MESSAGE. On a leader, it also notices a follower that has lost entries. */
bool guard_repair_admit(struct log_guard *g, const struct raft_message *message);
/* Whether the core may see a tick. */
bool guard_repair_tick(struct log_guard *g);

#endif
