/* exec/agent/runtime/checked_file.c: see checked_file.h. */
#include "exec/agent/runtime/checked_file.h"

#include <string.h>

#include "proto/base/hash.h"

static const uint8_t TAG[] = {0xc2, 0x2a, MU_HASH_BYTES};
enum { PREFIX_BYTES = sizeof TAG + MU_HASH_BYTES };

int checked_file_write(int dir, const char *name, const ProtobufCMessage *message, bool sync,
		       struct mu_err *err)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf bytes = {0};
	struct mu_hash sum;

	memcpy(mu_buf_grow(&bytes, PREFIX_BYTES), TAG, sizeof TAG);
	mu_pb_pack(message, &bytes);
	mu_hash_bytes(bytes.data + PREFIX_BYTES, bytes.len - PREFIX_BYTES, &sum);
	memcpy(bytes.data + sizeof TAG, sum.b, sizeof sum.b);
	return exe_spool_write(dir, name, bytes.data, bytes.len, 0600, sync, err);
}

void *checked_file_read(int dir, const char *name, const ProtobufCMessageDescriptor *type,
			bool needs_checksum, struct mu_arena *arena)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf bytes = {0};
	struct mu_hash sum;

	if (exe_spool_read(dir, name, &bytes, NULL))
		return NULL;
	if (bytes.len < PREFIX_BYTES || memcmp(bytes.data, TAG, sizeof TAG) != 0)
		return needs_checksum ? NULL : mu_pb_unpack(type, bytes.data, bytes.len, arena);
	mu_hash_bytes(bytes.data + PREFIX_BYTES, bytes.len - PREFIX_BYTES, &sum);
	if (memcmp(bytes.data + sizeof TAG, sum.b, sizeof sum.b) != 0)
		return NULL;
	return mu_pb_unpack(type, bytes.data + PREFIX_BYTES, bytes.len - PREFIX_BYTES, arena);
}
