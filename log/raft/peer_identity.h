/* log/raft/peer_identity.h: who a controller says it is. Whoever holds the cluster's key may claim any identity.
 *
 *   cluster 16, generation 8, replica 8, purpose 1, zero 7, name 64, address 64
 *
 * Numbers are little-endian, and texts are padded with at least one zero. */
#ifndef LOG_RAFT_PEER_IDENTITY_H
#define LOG_RAFT_PEER_IDENTITY_H

#include <stdint.h>

enum { PEER_IDENTITY_BYTES = 168, PEER_TEXT_BYTES = 64 };

struct peer_identity {
	uint8_t cluster[16]; /* zero: not founded yet */
	uint64_t generation; /* raised by recovery from a lost majority */
	uint64_t id;
	uint8_t purpose; /* of the connection; only its client names it */
	char name[PEER_TEXT_BYTES];
	char address[PEER_TEXT_BYTES];
};

void peer_identity_encode(const struct peer_identity *identity, uint8_t ret[PEER_IDENTITY_BYTES]);
/* 0 or MU_EPROTO. */
int peer_identity_decode(const uint8_t bytes[PEER_IDENTITY_BYTES], struct peer_identity *ret);

#endif
