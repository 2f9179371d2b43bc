/* log/raft/guard_election.h: the election that follows at once when the leader's process has ended.
 *
 * A voter that learns of the end forgets its leader and asks for pre-votes without waiting for its timer. Voters that
 * still hear the leader refuse them, so a false report deposes nobody unless a majority gets one. Raft's safety does not
 * depend on when an election starts. A read lease would, which is why reads use guard_read.h.
 *
 * All voters get the report at the same time, and would split the vote. So they are ranked by their logs, and then by
 * their IDs. A candidate that hears from a better one gives up, and one that hears from a worse one repeats its own
 * request instead of answering. These rules end with the term, with a message from a leader, or after one election
 * time-out. */
#ifndef LOG_RAFT_GUARD_ELECTION_H
#define LOG_RAFT_GUARD_ELECTION_H

#include "log/raft/guard.h"

struct guard_election {
	raft_term term; /* whose leader has ended; 0: no early election is under way */
	raft_time until;
	bool request_due; /* pre-votes are to be requested as soon as no write is outstanding */
	bool yielded;	  /* to a better candidate */
};

/* Nothing accepts connections at the address of server ID any more, and its last message has been delivered. Does
 * nothing unless that server is our leader. */
void log_guard_server_ended(struct log_guard *g, raft_id id);

/* The rest is for guard.c. */

/* Whether the core may see MESSAGE. */
bool guard_election_admit(struct log_guard *g, const struct raft_message *message);
/* After each event that the core has handled. A tick repeats the requests, which may have been lost. */
void guard_election_advance(struct log_guard *g, bool is_tick);

#endif
