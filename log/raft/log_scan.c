/* log/raft/log_scan.c: see log_scan.h. */
#include "log/raft/log_scan.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "log/raft/log_format.h"
#include "log/raft/replica_int.h"
#include "proto/base/little_endian.h"

enum {
	SECTOR = 512,
	READ_BYTES = 64 * 1024,
	OPEN_SEGMENTS_MAX = 64,
	ONE_WRITE_USEC = 5000000 /* entries further apart than this were not in one write */
};

struct reader {
	struct log_scan *out;
	const char *dir;
	struct dirent **files;
	int file_count;
	struct mu_err failure;
	uint64_t snapshot_index, next_index;
	uint64_t before_snapshot; /* the number of our entries up to the snapshot's index */
	bool gap;		  /* entries after the snapshot are missing, so positions are unknown */
	bool torn;
	int64_t after_tear_usec; /* the time of the first entry after the tear */
};

static void __attribute__((format(printf, 2, 3))) damaged(struct reader *r, const char *format, ...)
{
	va_list args;

	va_start(args, format);
	if (!r->out->damage.code)
		(void)mu_vfail(&r->out->damage, MU_ECORRUPT, format, args);
	va_end(args);
}

static void note_gap(struct reader *r)
{
	r->gap = true;
	r->out->from_start = false;
	if (r->out->visit)
		r->out->visit(r->out->arg, 0, NULL);
}

static bool is_zero(const uint8_t *p, size_t len)
{
	return !len || (!p[0] && !memcmp(p, p + 1, len - 1));
}

/* Returns whether the whole file was read. The padding of an open segment is not kept in memory. */
static bool read_file(struct reader *r, const char *name, struct mu_buf *out)
{
	uint8_t chunk[READ_BYTES];
	char path[PATH_MAX];
	size_t zeros = 0;
	ssize_t n = -1;

	(void)snprintf(path, sizeof path, "%s/%s", r->dir, name);
	int fd = open(path, O_RDONLY | O_CLOEXEC);
	while (fd >= 0 && (n = read(fd, chunk, sizeof chunk)) > 0) {
		if (is_zero(chunk, (size_t)n)) {
			zeros += (size_t)n;
			continue;
		}
		if (zeros)
			memset(mu_buf_grow(out, zeros), 0, zeros);
		zeros = 0;
		mu_buf_add(out, chunk, (size_t)n);
	}
	if (n < 0 && (errno == EIO || errno == EUCLEAN || errno == EBADMSG))
		damaged(r, "%s cannot be read: %s", name, strerror(errno));
	else if (n < 0 && errno != ENOENT)
		(void)mu_fail(&r->failure, MU_EIO, "cannot read %s: %s", path, strerror(errno));
	if (fd >= 0)
		close(fd);
	zeros = zeros < LOG_ENTRY_MAX ? zeros : LOG_ENTRY_MAX; /* the last entry may end in them */
	if (zeros)
		memset(mu_buf_grow(out, zeros), 0, zeros);
	return n == 0;
}

/* Whether NAME is PREFIX, COUNT numbers with dashes between them, and SUFFIX. */
static bool parse_name(const char *name, const char *prefix, unsigned count, const char *suffix,
		       uint64_t ret[])
{
	if (strncmp(name, prefix, strlen(prefix)) != 0)
		return false;
	name += strlen(prefix);
	for (unsigned i = 0; i < count; i++) {
		char *end;

		if (i && *name++ != '-')
			return false;
		if (*name < '0' || *name > '9')
			return false;
		ret[i] = strtoull(name, &end, 10);
		name = end;
	}
	return strcmp(name, suffix) == 0;
}

static void take_configuration(struct reader *r, const uint8_t *p, size_t len)
{
	if (len < 17)
		return;
	r->out->members = (unsigned)mu_get_le64(p + 1);
	r->out->unowned = mu_get_le64(p + 9) == NOBODY_ID;
}

/* Like libraft, this uses the latest snapshot that has both of its files. */
static void scan_snapshot(struct reader *r)
{
	for (int i = r->file_count; i-- && !r->snapshot_index;) {
		MU_CLEANUP(mu_buf_free) struct mu_buf meta = {0};
		MU_CLEANUP(mu_buf_free) struct mu_buf data = {0};
		const char *name = r->files[i]->d_name;
		char data_name[NAME_MAX + 1];
		uint64_t number[3];

		if (!parse_name(name, "snapshot-", 3, ".meta", number))
			continue;
		(void)snprintf(data_name, sizeof data_name, "%.*s", (int)strcspn(name, "."), name);
		if (!read_file(r, data_name, &data) || !data.len || !read_file(r, name, &meta))
			continue;
		r->out->empty = false;
		r->out->term = number[0];
		r->snapshot_index = number[1];
		if (meta.len < SNAPSHOT_META_HEAD || mu_get_le64(meta.data) != DISK_FORMAT ||
		    (uint32_t)mu_get_le64(meta.data + 8) != byteCrc32(meta.data + 16, meta.len - 16, 0))
			damaged(r, "%s has a wrong checksum", name);
		else
			take_configuration(r, meta.data + SNAPSHOT_META_HEAD, meta.len - SNAPSHOT_META_HEAD);
		if (replica_pointer_decode(&(struct raft_buffer){data.data, data.len}, &r->out->snapshot)) {
			damaged(r, "%s is not a snapshot", data_name);
			note_gap(r);
		}
	}
	r->out->last_pos = r->out->snapshot.pos;
}

/* ---- segments ---- */

static size_t entry_length(const uint8_t *head)
{
	return mu_get_le64(head + 8) >> 32;
}

/* The size of the batch at P, or 0 if its header is invalid or it does not fit in ROOM. */
static size_t batch_size(const uint8_t *p, size_t room)
{
	uint64_t count = room < BATCH_HEAD ? 0 : mu_get_le64(p + 8);

	if (!count || count > (room - BATCH_HEAD) / BATCH_ENTRY_HEAD)
		return 0;
	size_t head = BATCH_HEAD + count * BATCH_ENTRY_HEAD, size = head;
	for (size_t at = BATCH_HEAD; at < head; at += BATCH_ENTRY_HEAD) {
		size += entry_length(p + at);
		if (size > room || p[at + 8] < RAFT_COMMAND || p[at + 8] > RAFT_CHANGE)
			return 0;
	}
	return (uint32_t)mu_get_le64(p) == byteCrc32(p + 8, head - 8, 0) ? size : 0;
}

/* As batch_size, and its data is valid too. */
static size_t valid_batch_size(const uint8_t *p, size_t room)
{
	size_t size = batch_size(p, room);
	size_t head = size ? BATCH_HEAD + mu_get_le64(p + 8) * BATCH_ENTRY_HEAD : 0;

	return size && mu_get_le64(p) >> 32 == byteCrc32(p + head, size - head, 0) ? size : 0;
}

static void take_entry(struct reader *r, const uint8_t *head, const uint8_t *data)
{
	struct log_scan *out = r->out;
	uint64_t index = r->next_index++, pos = 0;
	struct log_entry entry;

	out->empty = false;
	if (mu_get_le64(head) > out->term)
		out->term = mu_get_le64(head);
	if (index == 1 && head[8] != RAFT_CHANGE) {
		damaged(r, "its first entries are missing");
		note_gap(r);
	}
	if (head[8] == RAFT_CHANGE && index > r->snapshot_index)
		take_configuration(r, data, entry_length(head));
	if (head[8] != RAFT_COMMAND || log_entry_parse(data, entry_length(head), &entry))
		return;
	if (r->torn && !r->after_tear_usec)
		r->after_tear_usec = entry.time_usec;
	if (r->torn && entry.time_usec - r->after_tear_usec > ONE_WRITE_USEC)
		damaged(r, "an open segment has a hole that later writes follow");
	if (index <= r->snapshot_index)
		r->before_snapshot++;
	else if (!r->gap)
		pos = ++out->last_pos;
	if (out->visit)
		out->visit(out->arg, pos, &entry);
}

static void take_batch(struct reader *r, const uint8_t *batch)
{
	const uint8_t *heads_end = batch + BATCH_HEAD + mu_get_le64(batch + 8) * BATCH_ENTRY_HEAD,
		      *data = heads_end;

	for (const uint8_t *head = batch + BATCH_HEAD; head < heads_end; head += BATCH_ENTRY_HEAD) {
		take_entry(r, head, data);
		data += entry_length(head);
	}
}

/* Whether a power cut explains the bad bytes from FROM to the next valid batch at TO. One write can hold several
 * batches, and its sectors reach the disk in any order; those that did not are still zero. */
static bool is_torn(const struct mu_buf *file, size_t from, size_t to)
{
	if (to >= file->len) {
		size_t size = batch_size(file->data + from, file->len - from);

		if (!size || !mu_get_le64(file->data + from + size - 8))
			return true;
		to = from + size;
	}
	for (size_t at = from, end; at < to; at = end) {
		end = (at / SECTOR + 1) * SECTOR;
		if (end <= file->len && is_zero(file->data + at, end - at))
			return true;
	}
	return false;
}

static void scan_segment(struct reader *r, const char *name, const struct mu_buf *file, bool open)
{
	if (open && is_zero(file->data, file->len))
		return;
	if (r->torn)
		damaged(r, "%s follows an incomplete segment", name);
	if (file->len < 8 || mu_get_le64(file->data) != DISK_FORMAT)
		damaged(r, "%s has an invalid header", name);
	for (size_t at = 8, next; at < file->len; at = next) {
		next = at + valid_batch_size(file->data + at, file->len - at);
		if (next > at) {
			take_batch(r, file->data + at);
			continue;
		}
		if (open && is_zero(file->data + at, file->len - at))
			return;
		/* What a valid header covers is users' data, which must not be taken for a batch. */
		next = at + batch_size(file->data + at, file->len - at);
		while (next < file->len && !valid_batch_size(file->data + next, file->len - next))
			next += 8;
		bool from_start = r->out->from_start;
		note_gap(r);
		if (open && is_torn(file, at, next)) {
			r->torn = true;
			r->out->from_start = from_start;
		} else {
			damaged(r, "%s has a bad batch at byte %zu%s", name, at,
				next < file->len ? ", and valid ones after it" : "");
		}
	}
}

static void scan_closed_segments(struct reader *r)
{
	for (int i = 0; i < r->file_count; i++) {
		MU_CLEANUP(mu_buf_free) struct mu_buf file = {0};
		const char *name = r->files[i]->d_name;
		uint64_t range[2];

		if (!parse_name(name, "", 2, "", range))
			continue;
		if (range[0] != r->next_index) {
			note_gap(r);
			r->gap = range[0] > r->snapshot_index + 1;
			if (r->gap)
				damaged(r, "the entries before segment %s are missing", name);
		}
		r->next_index = range[0];
		(void)read_file(r, name, &file);
		scan_segment(r, name, &file, false);
		if (r->next_index != range[1] + 1) {
			damaged(r, "segment %s is incomplete", name);
			note_gap(r);
		}
		r->next_index = range[1] + 1;
	}
	if (r->next_index == 1 && r->snapshot_index) {
		r->next_index = r->snapshot_index + 1;
		r->out->from_start = false;
	}
}

/* Reads the newest first: beside a writer, a segment is complete once a later one has data. */
static void scan_open_segments(struct reader *r)
{
	struct {
		const char *name;
		struct mu_buf file;
		bool whole;
	} open[OPEN_SEGMENTS_MAX] = {0};
	unsigned count = 0;
	uint64_t number;

	for (int i = r->file_count; i-- && count < OPEN_SEGMENTS_MAX;) {
		if (!parse_name(r->files[i]->d_name, "open-", 1, "", &number))
			continue;
		open[count].name = r->files[i]->d_name;
		open[count].whole = read_file(r, open[count].name, &open[count].file);
		count++;
	}
	while (count--) {
		scan_segment(r, open[count].name, &open[count].file, true);
		if (!open[count].whole)
			note_gap(r);
		mu_buf_free(&open[count].file);
	}
}

/* ---- term and vote ---- */

struct metadata {
	uint64_t version, term, vote;
};

static struct metadata read_metadata(struct reader *r, const char *name)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf file = {0};

	if (!read_file(r, name, &file) || !file.len)
		return (struct metadata){0};
	if (file.len != METADATA_BYTES || mu_get_le64(file.data) != DISK_FORMAT ||
	    !mu_get_le64(file.data + 8)) {
		damaged(r, "%s is invalid", name);
		return (struct metadata){0};
	}
	return (struct metadata){mu_get_le64(file.data + 8), mu_get_le64(file.data + 16),
				 mu_get_le64(file.data + 24)};
}

/* The files have no checksum, so they are checked against each other and against the entries. */
static void scan_metadata(struct reader *r)
{
	struct metadata odd = read_metadata(r, "metadata1"), even = read_metadata(r, "metadata2");
	struct metadata newer = odd.version > even.version ? odd : even;
	struct metadata older = odd.version > even.version ? even : odd;

	if (!newer.version && r->out->empty)
		return;
	if (newer.version != older.version + 1 || newer.term < older.term || newer.term < r->out->term ||
	    newer.term > UINT32_MAX || (newer.vote && newer.term != older.term))
		damaged(r, "the term and vote in metadata1 and metadata2 are missing or inconsistent");
}

int log_scan(const char *dir, struct log_scan *scan, struct mu_err *err)
{
	struct reader r = {.out = scan, .dir = dir, .next_index = 1};

	*scan = (struct log_scan){.visit = scan->visit, .arg = scan->arg, .empty = true, .from_start = true};
	r.file_count = scandir(dir, &r.files, NULL, versionsort);
	if (r.file_count < 0)
		return errno == ENOENT ? 0 : mu_fail(err, MU_EIO, "cannot read %s: %s", dir, strerror(errno));
	scan_snapshot(&r);
	scan_closed_segments(&r);
	scan_open_segments(&r);
	scan_metadata(&r);
	if (r.before_snapshot != scan->snapshot.pos || r.next_index <= r.snapshot_index)
		scan->from_start = false;
	for (int i = 0; i < r.file_count; i++)
		free(r.files[i]);
	free((void *)r.files);
	return r.failure.code ? mu_fail(err, r.failure.code, "%s", r.failure.text) : 0;
}
