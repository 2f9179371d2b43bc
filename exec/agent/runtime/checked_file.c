/* exec/agent/runtime/checked_file.c: see checked_file.h. */
#include "exec/agent/runtime/checked_file.h"

#include <fcntl.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "proto/base/hash.h"

static const uint8_t TAG[] = {0xc2, 0x2a, MU_HASH_BYTES};
enum {
	OWN_FIELD = 680,
	PREFIX_BYTES = sizeof TAG + MU_HASH_BYTES,
	PAGE_BYTES = 4096,
	PADDING_MIN_BYTES = 4 + 128 /* its tag, and the shortest content whose length takes two bytes */
};

static void begin(struct mu_buf *bytes, const ProtobufCMessage *message)
{
	memcpy(mu_buf_grow(bytes, PREFIX_BYTES), TAG, sizeof TAG);
	mu_pb_pack(message, bytes);
}

static void pad_to_page(struct mu_buf *bytes)
{
	size_t zeros = PAGE_BYTES - bytes->len - 4;
	const uint8_t header[] = {TAG[0], TAG[1], (uint8_t)(zeros | 0x80), (uint8_t)(zeros >> 7)};

	mu_buf_add(bytes, header, sizeof header);
	memset(mu_buf_grow(bytes, zeros), 0, zeros);
}

static void put_checksum(struct mu_buf *bytes)
{
	struct mu_hash sum;

	mu_hash_bytes(bytes->data + PREFIX_BYTES, bytes->len - PREFIX_BYTES, &sum);
	memcpy(bytes->data + sizeof TAG, sum.b, sizeof sum.b);
}

int checked_file_write(int dir, const char *name, const ProtobufCMessage *message, bool sync,
		       struct mu_err *err)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf bytes = {0};

	begin(&bytes, message);
	put_checksum(&bytes);
	return exe_spool_write(dir, name, bytes.data, bytes.len, 0600, sync, err);
}

int checked_file_write_padded(int dir, const char *name, const ProtobufCMessage *message, struct mu_err *err)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf bytes = {0};

	begin(&bytes, message);
	if (bytes.len <= PAGE_BYTES - PADDING_MIN_BYTES)
		pad_to_page(&bytes);
	put_checksum(&bytes);
	return exe_spool_write(dir, name, bytes.data, bytes.len, 0600, false, err);
}

/* The kernel looks for a fatal signal only between the pages of a write. */
bool checked_file_overwrite(int dir, const char *name, const ProtobufCMessage *message)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf bytes = {0};
	struct stat st;

	begin(&bytes, message);
	if (bytes.len > PAGE_BYTES - PADDING_MIN_BYTES)
		return false;
	pad_to_page(&bytes);
	put_checksum(&bytes);
	int fd = openat(dir, name, O_WRONLY | O_CREAT | O_NOFOLLOW | O_CLOEXEC, 0600);

	if (fd < 0)
		return false;
	bool written = fstat(fd, &st) == 0 && st.st_size <= PAGE_BYTES &&
		       pwrite(fd, bytes.data, PAGE_BYTES, 0) == PAGE_BYTES;

	return close(fd) == 0 && written;
}

/* The decoder keeps unknown fields, so the padding would be written again with the message. */
static void *drop_padding(ProtobufCMessage *message)
{
	unsigned kept = 0;

	if (!message)
		return NULL;
	for (unsigned i = 0; i < message->n_unknown_fields; i++)
		if (message->unknown_fields[i].tag != OWN_FIELD)
			message->unknown_fields[kept++] = message->unknown_fields[i];
	message->n_unknown_fields = kept;
	return message;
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
	return drop_padding(mu_pb_unpack(type, bytes.data + PREFIX_BYTES, bytes.len - PREFIX_BYTES, arena));
}
