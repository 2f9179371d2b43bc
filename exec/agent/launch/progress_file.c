/* exec/agent/launch/progress_file.c: see progress_file.h. */
#include "exec/agent/launch/progress_file.h"

#include <endian.h>
#include <errno.h>
#include <fcntl.h>
#include <linux/posix_acl.h>
#include <linux/posix_acl_xattr.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <sys/param.h>
#include <sys/xattr.h>
#include <unistd.h>

#include "log/os/diag.h"
#include "log/os/offload.h"
#include "proto/config/conf.h"
#include "proto/value/service.h"
#include "proto/value/units.h"

#define FILE_NAME "progress"
#define SHM_PREFIX ".muster-progress" /* hidden from the wildcards of scripts that clean up */
#define BLANKS " \t\r"

enum {
	FILE_MODE = S_IFREG | 0600,
	TRUNCATE_BYTES = 64 << 10,
	READ_MAX_BYTES = 4 << 20, /* of a larger file, only the end is read */
	LINE_MAX_BYTES = 64
};

/* Other users cannot predict the name. It is the same on nodes with the same SlurmdSpoolDir, because launchers copy
 * the variable from one node to the others. */
static const char *name_in_shm(struct agent_attempt *t)
{
	struct mu_hasher hasher;
	struct mu_hash hash;
	char digits[2 * MU_HASH_BYTES + 1];

	mu_hasher_init(&hasher);
	mu_hasher_add(&hasher, SHM_PREFIX, sizeof SHM_PREFIX);
	mu_hasher_add(&hasher, t->dir, strlen(t->dir));
	mu_hasher_add(&hasher, t->order->job_key.data, t->order->job_key.len);
	mu_hasher_done(&hasher, &hash);
	mu_hash_print(&hash, digits);
	return mu_arena_printf(&t->arena, SHM_PREFIX ".%u.%.16s", t->order->job, digits);
}

void progress_file_choose(const struct agent *a, struct agent_attempt *t, const char *private_dir)
{
	if (mu_conf_SlurmdParameters_progress_in_spool(a->live) || access(PROGRESS_SHM_DIR, W_OK))
		return;
	const char *name = name_in_shm(t);

	t->record->progress_path = mu_arena_printf(&t->arena, PROGRESS_SHM_DIR "/%s", name);
	if (private_dir)
		t->record->private_progress_path = mu_arena_printf(&t->arena, "%s/%s", private_dir, name);
}

static const char *path_in_job(const struct agent_attempt *t, struct mu_arena *arena)
{
	if (t->record->progress_path)
		return t->record->progress_path;
	return mu_arena_printf(arena, "%s/" FILE_NAME, t->dir);
}

static const char *path_on_host(const struct agent_attempt *t, struct mu_arena *arena)
{
	if (t->record->private_progress_path)
		return t->record->private_progress_path;
	return path_in_job(t, arena);
}

/* Only a file below BasePath can be on a file server, and needs the helper thread. */
static int call_on_file(const struct agent_attempt *t, struct offload call, struct mu_buf *out,
			struct mu_err *err)
{
	MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};

	call.name = path_on_host(t, &arena);
	if (t->record->private_progress_path)
		return offload_call(&call, out, err);
	return call.work(call.name, call.data, out, err);
}

/* If a site's script has deleted the file from /dev/shm, the job's next report creates it again. So could anyone. */
static bool is_file_of(const struct stat *st, uint32_t uid)
{
	/* The group's bits show the mask of an ACL. */
	bool is_shared_by_agent = st->st_uid == geteuid() && (st->st_mode & S_IWGRP) && st->st_nlink == 1;

	return S_ISREG(st->st_mode) && (st->st_uid == uid || is_shared_by_agent);
}

static bool share_with_user(int fd, uint32_t uid)
{
	const uint16_t read_write = htole16(ACL_READ | ACL_WRITE);
	const struct {
		struct posix_acl_xattr_header header;
		struct posix_acl_xattr_entry entry[5];
	} acl = {{htole32(POSIX_ACL_XATTR_VERSION)},
		 {{.e_tag = htole16(ACL_USER_OBJ), .e_perm = read_write},
		  {.e_tag = htole16(ACL_USER), .e_perm = read_write, .e_id = htole32(uid)},
		  {.e_tag = htole16(ACL_GROUP_OBJ)},
		  {.e_tag = htole16(ACL_MASK), .e_perm = read_write},
		  {.e_tag = htole16(ACL_OTHER)}}};

	return fsetxattr(fd, "system.posix_acl_access", &acl, sizeof acl, 0) == 0;
}

struct make_request {
	uint32_t uid, gid;
	bool is_in_shm;
};

static int make_file(const char *path, const void *data, struct mu_buf *out, struct mu_err *err)
{
	const struct make_request *request = data;
	struct stat st;
	int code = 0;

	(void)out;
	if (lstat(path, &st) == 0) {
		if (is_file_of(&st, request->uid))
			return 0;
		(void)unlink(path);
	}
	int fd = open(path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, FILE_MODE & ACCESSPERMS);

	if (fd < 0)
		return mu_fail(err, MU_EIO, "%s: %s", path, strerror(errno));
	bool is_shared = request->is_in_shm && share_with_user(fd, request->uid);

	if (!is_shared && geteuid() == 0 && fchown(fd, request->uid, request->gid))
		code = mu_fail(err, MU_EIO, "%s: %s", path, strerror(errno));
	close(fd);
	return code;
}

const char *progress_file_make(const struct agent *a, const struct agent_attempt *t, struct mu_arena *arena)
{
	struct make_request request = {t->order->uid, t->order->gid, t->record->progress_path != NULL};
	struct offload call = {.work = make_file, .data = &request, .data_bytes = sizeof request};
	struct mu_err err = {0};

	if (call_on_file(t, call, NULL, &err) == MU_EIO) {
		diag_error("job %u cannot report its progress: %s", t->order->job, err.text);
		return "/dev/null";
	}
	return path_in_job(t, arena);
}

void progress_file_remove(const struct agent_attempt *t)
{
	if (t->record->progress_path && !t->record->private_progress_path)
		(void)unlink(t->record->progress_path);
}

static bool is_empty(const struct stat *st)
{
	return st->st_size == 0 && st->st_blocks == 0;
}

bool progress_file_is_unused(int dir, const char *name)
{
	struct stat st;

	if (strcmp(name, FILE_NAME) != 0 || fstatat(dir, name, &st, AT_SYMLINK_NOFOLLOW))
		return false;
	return is_empty(&st) && st.st_mode == FILE_MODE && st.st_nlink == 1;
}

static int stat_file(const char *path, const void *data, struct mu_buf *out, struct mu_err *err)
{
	struct stat st;

	(void)data;
	(void)err;
	if (lstat(path, &st) || is_empty(&st))
		return MU_ENOENT;
	mu_buf_add(out, &st, sizeof st);
	return 0;
}

bool progress_file_stat(const struct agent_attempt *t, unsigned wait_msec, struct stat *ret)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf out = {0};

	if (call_on_file(t, (struct offload){.work = stat_file, .wait_msec = wait_msec}, &out, NULL))
		return false;
	memcpy(ret, out.data, sizeof *ret);
	return is_file_of(ret, t->order->uid);
}

/* ---- on the helper thread ---- */

static bool parse_pause(char *text, uint32_t *ret_sec)
{
	const char *minutes_text = strsep(&text, ":");
	int64_t minutes = 0, seconds = 0;

	if (mu_number_parse("minutes", minutes_text, 0, PROGRESS_PAUSE_MAX_MINUTES, &minutes, NULL))
		return false;
	if (text && mu_number_parse("seconds", text, 0, 59, &seconds, NULL))
		return false;
	*ret_sec = (uint32_t)(minutes * 60 + seconds);
	return true;
}

/* Servers print their figures in any notation, such as 3, 0.25 or 1e+03. */
static bool parse_load(const char *text, struct progress_news *news)
{
	char *end = NULL;
	double load = strtod(text, &end);

	if (*end || !(load >= 0 && load <= MU_REPLICA_LOAD_MAX))
		return false;
	news->has_load = true;
	news->load_milli = MAX(news->load_milli, (uint64_t)(load * 1000 + 0.5));
	return true;
}

static bool parse_ready(const char *text, struct progress_news *news)
{
	int64_t port = 0;

	if (mu_number_parse("port", text, MU_REPLICA_PORT_MIN, MU_REPLICA_PORT_MAX, &port, NULL))
		return false;
	news->ready_port = (uint32_t)port;
	news->is_unready = false;
	return true;
}

/* False if the line is neither a report nor blank. */
static bool parse_line(const uint8_t *bytes, size_t len, struct progress_news *news)
{
	char line[LINE_MAX_BYTES + 1], *rest = NULL;

	if (len > LINE_MAX_BYTES)
		return false;
	memcpy(line, bytes, len);
	line[len] = 0;
	const char *verb = strtok_r(line, BLANKS, &rest);

	if (!verb)
		return true;
	char *argument = strtok_r(NULL, BLANKS, &rest);

	if (argument && strtok_r(NULL, BLANKS, &rest))
		return false;
	if (argument && strcasecmp(verb, "ready") == 0)
		return parse_ready(argument, news);
	if (argument && strcasecmp(verb, "load") == 0)
		return parse_load(argument, news);
	if (!argument && strcasecmp(verb, "unready") == 0) {
		news->is_unready = true;
		return true;
	}
	if (argument) {
		if (strcasecmp(verb, "pause") != 0 || !parse_pause(argument, &news->pause_sec))
			return false;
		news->has_pause = true;
	} else if (strcasecmp(verb, "checkpoint") == 0) {
		news->has_checkpoint = true;
	} else if (strcasecmp(verb, "progress") != 0) {
		return false;
	}
	news->has_report = true;
	return true;
}

static bool ends_line(uint8_t byte)
{
	return byte == '\n' || byte == 0;
}

static void parse_lines(const uint8_t *text, size_t len, struct progress_news *news)
{
	for (size_t start = 0, end = 0; start < len; start = ++end) {
		while (end < len && !ends_line(text[end]))
			end++;
		if (end == start || parse_line(text + start, end - start, news) ||
		    news->bad_lines == PROGRESS_BAD_LINES_MAX)
			continue;
		char *copy = news->bad_line[news->bad_lines++];

		for (size_t i = 0; i < MIN(end - start, sizeof *news->bad_line - 1); i++)
			copy[i] =
			    text[start + i] >= ' ' && text[start + i] <= '~' ? (char)text[start + i] : '?';
	}
}

struct take_request {
	struct progress_lines stored;
	bool takes_open_line;
	bool has_reported; /* The run's record already says that the job reports. */
	uint32_t uid;
};

static int erase_lines(int fd, const struct progress_lines *lines)
{
	MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};
	struct mu_hash hash;

	if (!lines->len)
		return 0;
	uint8_t *text = mu_arena_alloc(&arena, lines->len);
	ssize_t got = pread(fd, text, lines->len, lines->offset);

	if (got < 0)
		return MU_EIO;
	mu_hash_bytes(text, (size_t)got, &hash);
	if (memcmp(hash.b, lines->hash.b, sizeof hash.b) != 0)
		return 0;
	memset(text, 0, lines->len);
	return pwrite(fd, text, lines->len, lines->offset) < 0 ? MU_EIO : 0;
}

static bool changes_record(const struct take_request *request, const struct progress_news *news)
{
	return news->has_pause || news->has_checkpoint || news->ready_port || news->is_unready ||
	       (news->has_report && !request->has_reported);
}

static int take_lines(int fd, const struct take_request *request, struct progress_news *news)
{
	MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};
	struct stat st;

	if (fstat(fd, &st) || !is_file_of(&st, request->uid))
		return 0;
	if (erase_lines(fd, &request->stored))
		return MU_EIO;
	off_t offset = MAX(st.st_size - READ_MAX_BYTES, 0);
	size_t room = (size_t)(st.st_size - offset) + TRUNCATE_BYTES; /* The job may be writing. */
	uint8_t *text = mu_arena_alloc(&arena, room);
	ssize_t got = pread(fd, text, room, offset);

	if (got < 0)
		return MU_EIO;
	size_t len = (size_t)got, start = 0, end = len;

	while (end && len - end <= LINE_MAX_BYTES && !ends_line(text[end - 1]))
		end--;
	if (len - end > LINE_MAX_BYTES)
		end = len;
	bool is_large = len >= TRUNCATE_BYTES || st.st_blocks * S_BLKSIZE > (blkcnt_t)READ_MAX_BYTES;
	bool truncates = offset || (is_large && end == len);

	while (offset && start < MIN(end, LINE_MAX_BYTES) &&
	       !ends_line(text[start])) /* The read began inside a line. */
		start++;
	while (start < len && !text[start])
		start++;
	if (request->takes_open_line && start == end)
		end = len;
	news->has_open_line = end < len;
	struct progress_lines lines = {.offset = offset + (off_t)start, .len = MAX(end, start) - start};
	bool is_flooded = offset && request->stored.len; /* Such a file must not grow for ever. */

	parse_lines(text + start, lines.len, news);
	mu_hash_bytes(text + start, lines.len, &lines.hash);
	/* Parsing takes time, in which the job may have written a line that truncation would lose. */
	bool has_grown = truncates && lseek(fd, 0, SEEK_END) > offset + got;

	if (!is_flooded && (changes_record(request, news) || has_grown)) {
		news->kept = lines;
		return 0;
	}
	if (truncates)
		return ftruncate(fd, 0) ? MU_EIO : 0;
	return erase_lines(fd, &lines);
}

static int take_file(const char *path, const void *request, struct mu_buf *out, struct mu_err *err)
{
	struct progress_news news = {0};
	/* Without O_NONBLOCK, a lease of the owner would block the call. */
	int fd = open(path, O_RDWR | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC);
	int code = 0;

	(void)err;
	if (fd >= 0) {
		code = take_lines(fd, request, &news);
		close(fd);
	} else if (errno != ENOENT) {
		code = MU_EIO;
	}
	mu_buf_add(out, &news, sizeof news);
	return code;
}

int progress_file_take(const struct agent_attempt *t, const struct progress_lines *stored,
		       bool takes_open_line, unsigned wait_msec, struct progress_news *ret)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf out = {0};
	MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};
	bool has_reported = t->record->progress && !t->record->progress->has_only_served;
	struct take_request take = {*stored, takes_open_line, has_reported, t->order->uid};
	struct offload request = {.work = take_file,
				  .name = path_on_host(t, &arena),
				  .data = &take,
				  .data_bytes = sizeof take,
				  .wait_msec = wait_msec};
	int code = offload_call(&request, &out, NULL);

	if (code == 0)
		memcpy(ret, out.data, sizeof *ret);
	return code;
}
