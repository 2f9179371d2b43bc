/* log/raft/peer_identity.c: see peer_identity.h. */
#include "log/raft/peer_identity.h"

#include <string.h>

#include "proto/base/err.h"
#include "proto/base/little_endian.h"

enum {
	AT_GENERATION = 16,
	AT_ID = 24,
	AT_PURPOSE = 32,
	AT_NAME = 40,
	AT_ADDRESS = AT_NAME + PEER_TEXT_BYTES
};
_Static_assert(AT_ADDRESS + PEER_TEXT_BYTES == PEER_IDENTITY_BYTES, "the fields fill it");

void peer_identity_encode(const struct peer_identity *identity, uint8_t ret[PEER_IDENTITY_BYTES])
{
	memset(ret, 0, PEER_IDENTITY_BYTES);
	memcpy(ret, identity->cluster, sizeof identity->cluster);
	mu_put_le64(ret + AT_GENERATION, identity->generation);
	mu_put_le64(ret + AT_ID, identity->id);
	ret[AT_PURPOSE] = identity->purpose;
	memcpy(ret + AT_NAME, identity->name, strnlen(identity->name, PEER_TEXT_BYTES - 1));
	memcpy(ret + AT_ADDRESS, identity->address, strnlen(identity->address, PEER_TEXT_BYTES - 1));
}

int peer_identity_decode(const uint8_t bytes[PEER_IDENTITY_BYTES], struct peer_identity *ret)
{
	if (!mu_get_le64(bytes + AT_ID) || bytes[AT_NAME + PEER_TEXT_BYTES - 1] ||
	    bytes[AT_ADDRESS + PEER_TEXT_BYTES - 1])
		return MU_EPROTO;
	memcpy(ret->cluster, bytes, sizeof ret->cluster);
	ret->generation = mu_get_le64(bytes + AT_GENERATION);
	ret->id = mu_get_le64(bytes + AT_ID);
	ret->purpose = bytes[AT_PURPOSE];
	memcpy(ret->name, bytes + AT_NAME, PEER_TEXT_BYTES);
	memcpy(ret->address, bytes + AT_ADDRESS, PEER_TEXT_BYTES);
	return 0;
}
