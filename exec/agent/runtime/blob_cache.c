/* exec/agent/runtime/blob_cache.c: see blob_cache.h. */
#include "exec/agent/runtime/blob_cache.h"

#include <string.h>

bool agent_blob_known(struct agent *a, const ProtobufCBinaryData *hash, struct mu_buf *out)
{
	for (size_t i = 0; i < AGENT_BLOBS_KEPT && hash->len == MU_HASH_BYTES; i++) {
		struct agent_blob *k = &a->blob[i];
		if (!k->bytes.len || memcmp(k->hash, hash->data, MU_HASH_BYTES) != 0)
			continue;
		k->used = ++a->blob_turn;
		mu_buf_add(out, k->bytes.data, k->bytes.len);
		return true;
	}
	return false;
}

void agent_blob_keep(struct agent *a, const ProtobufCBinaryData *hash, const struct mu_buf *b)
{
	struct agent_blob *oldest = &a->blob[0];
	if (!b->len || b->len > AGENT_BLOB_KEPT_MAX)
		return;
	for (size_t i = 0; i < AGENT_BLOBS_KEPT; i++) {
		if (a->blob[i].bytes.len && memcmp(a->blob[i].hash, hash->data, MU_HASH_BYTES) == 0)
			return;
		if (a->blob[i].used < oldest->used)
			oldest = &a->blob[i];
	}
	mu_buf_free(&oldest->bytes);
	mu_buf_add(&oldest->bytes, b->data, b->len);
	memcpy(oldest->hash, hash->data, MU_HASH_BYTES);
	oldest->used = ++a->blob_turn;
}
