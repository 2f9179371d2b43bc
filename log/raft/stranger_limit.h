/* log/raft/stranger_limit.h: limits the handshakes that the Raft thread does for hosts that have never proven the key.
 *
 * A handshake costs that thread a fraction of a millisecond, and anybody can ask for one. Strangers share a fixed number
 * in each second. The hosts of controllers are known from earlier connections, and have no limit. */
#ifndef LOG_RAFT_STRANGER_LIMIT_H
#define LOG_RAFT_STRANGER_LIMIT_H

#include <netinet/in.h>
#include <stdbool.h>
#include <stdint.h>
#include <sys/socket.h>

enum { STRANGER_HANDSHAKES_PER_SEC = 100, STRANGER_KNOWN_MAX = 32 };

/* Starts as zero. */
struct stranger_limit {
	struct in6_addr known[STRANGER_KNOWN_MAX]; /* a new host replaces the oldest */
	unsigned known_count;
	uint64_t second;
	unsigned handshakes; /* in that second */
};

/* PEER has proven the key. */
void stranger_limit_trust(struct stranger_limit *limit, const struct sockaddr_storage *peer);
/* Whether PEER may begin a handshake now, which is then counted. */
bool stranger_limit_allows(struct stranger_limit *limit, const struct sockaddr_storage *peer,
			   uint64_t now_msec);

#endif
