/* exec/agent/runtime/blob_cache.h: recently fetched scripts and environments, by their hash. */
#ifndef EXEC_AGENT_RUNTIME_BLOB_CACHE_H
#define EXEC_AGENT_RUNTIME_BLOB_CACHE_H

#include "exec/agent/runtime/agent.h"

/* Appends the blob with this HASH to OUT if it is cached. */
bool agent_blob_known(struct agent *a, const ProtobufCBinaryData *hash, struct mu_buf *out);
/* Caches B, which has this HASH, in place of the least recently used blob. */
void agent_blob_keep(struct agent *a, const ProtobufCBinaryData *hash, const struct mu_buf *b);

#endif
