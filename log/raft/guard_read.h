/* log/raft/guard_read.h: confirms that a leader still leads, as ReadIndex does (Raft thesis, 6.4).
 *
 * The leader begins a round after a read has arrived, and asks the voters whom they follow. If a majority names it and
 * its term, no later leader existed when the round began. Its state then has every entry that was committed before the
 * read. No clock is involved. The caller carries the messages; a later round replaces one that was lost. */
#ifndef LOG_RAFT_GUARD_READ_H
#define LOG_RAFT_GUARD_READ_H

#include "log/raft/guard.h"

/* A server's answer to a round. */
struct log_guard_following {
	raft_term term;
	raft_id leader; /* 0: it follows nobody */
};

/* Returns the number of the new round. Numbers rise from 1, and mean nothing to another process. */
uint64_t log_guard_round_begin(struct log_guard *g);
struct log_guard_following log_guard_following(const struct log_guard *g);
void log_guard_round_answered(struct log_guard *g, uint64_t round, raft_id from,
			      struct log_guard_following answer);
/* Whether a majority has confirmed ROUND or a later one, and the applied state may be read now. */
bool log_guard_round_confirmed(const struct log_guard *g, uint64_t round);

#endif
