/* log/raft/log_create.c: see log_create.h. libraft's own writer needs a loop, and file system features that the
 * target of a backup may lack. */
#include "log/raft/log_create.h"

#include <inttypes.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>

#include "log/os/files.h"
#include "log/raft/log_format.h"
#include "log/raft/replica_int.h"
#include "proto/base/little_endian.h"

/* There is no entry 1, so a member that joins gets the snapshot. All entries have term 1, like the one that
 * raft_recover appends. */
enum { SNAPSHOT_INDEX = 2 };
#define SNAPSHOT_NAME "snapshot-1-2-1"

static void add_number(struct mu_buf *out, uint64_t number)
{
	mu_put_le64(mu_buf_grow(out, 8), number);
}

static void pad(struct mu_buf *out)
{
	while (out->len % 8)
		mu_buf_add(out, "", 1);
}

static int write_file(const char *dir, const char *name, const struct mu_buf *bytes, struct mu_err *err)
{
	char path[PATH_MAX];
	int rc = files_make_dirs(dir, 0700);

	(void)snprintf(path, sizeof path, "%s/%s", dir, name);
	if (!rc)
		rc = files_replace(path, 0600, (struct mu_view){bytes->data, bytes->len});
	return rc ? mu_fail(err, MU_EIO, "cannot write %s: %s", path, strerror(-rc)) : 0;
}

static int write_metadata(const char *dir, uint64_t term, struct mu_err *err)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf file = {0};

	add_number(&file, DISK_FORMAT);
	add_number(&file, 1);
	add_number(&file, term);
	add_number(&file, 0);
	return write_file(dir, "metadata1", &file, err);
}

int log_create_empty(const char *dir, struct mu_err *err)
{
	return write_metadata(dir, 1, err);
}

void log_content_add(struct log_content *content, const struct log_entry *entry)
{
	enum { HEAD = BATCH_HEAD + BATCH_ENTRY_HEAD };
	struct mu_buf *out = &content->batches;
	uint64_t length = (entry->raw_len + 7) / 8 * 8;

	if (!out->len)
		add_number(out, DISK_FORMAT);
	add_number(out, 0);
	add_number(out, 1);
	add_number(out, 1);
	add_number(out, length << 32 | RAFT_COMMAND);
	mu_buf_add(out, entry->raw, entry->raw_len);
	pad(out);
	uint8_t *batch = out->data + out->len - length - HEAD;
	mu_put_le64(batch,
		    (uint64_t)byteCrc32(batch + HEAD, length, 0) << 32 | byteCrc32(batch + 8, HEAD - 8, 0));
	content->count++;
}

static int write_snapshot(const char *dir, const struct log_pointer *pointer, const char *member,
			  struct mu_err *err)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf meta = {0};
	MU_CLEANUP(mu_buf_free) struct mu_buf data = {0};

	add_number(&meta, DISK_FORMAT);
	add_number(&meta, 0);
	add_number(&meta, 1);
	add_number(&meta, 0);
	mu_buf_add(&meta, &(uint8_t){DISK_FORMAT}, 1);
	add_number(&meta, 1);
	add_number(&meta, NOBODY_ID);
	mu_buf_add(&meta, member, strlen(member) + 1);
	mu_buf_add(&meta, &(uint8_t){RAFT_VOTER}, 1);
	pad(&meta);
	mu_put_le64(meta.data + 24, meta.len - SNAPSHOT_META_HEAD);
	mu_put_le64(meta.data + 8, byteCrc32(meta.data + 16, meta.len - 16, 0));
	replica_pointer_encode(pointer, mu_buf_grow(&data, REPLICA_POINTER_BYTES));
	int code = write_file(dir, SNAPSHOT_NAME ".meta", &meta, err);
	return code ? code : write_file(dir, SNAPSHOT_NAME, &data, err);
}

int log_create(const char *dir, const struct log_content *content, const char *name, const char *address,
	       struct mu_err *err)
{
	char member[REPLICA_ADDRESS], segment[64];

	replica_compose(member, address, name);
	(void)snprintf(segment, sizeof segment, "%016d-%016" PRIu64, SNAPSHOT_INDEX + 1,
		       SNAPSHOT_INDEX + content->count);
	int code = write_snapshot(dir, &content->snapshot, member, err);
	if (!code && content->count)
		code = write_file(dir, segment, &content->batches, err);
	return code ? code : write_metadata(dir, content->term + 1, err);
}
