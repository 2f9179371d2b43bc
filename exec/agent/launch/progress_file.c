/* exec/agent/launch/progress_file.c: see progress_file.h. */
#include "exec/agent/launch/progress_file.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <strings.h>
#include <sys/param.h>
#include <unistd.h>

#include "log/os/diag.h"
#include "log/os/offload.h"
#include "proto/value/units.h"

#define FILE_NAME "progress"
#define BLANKS " \t\r"

enum {
	FILE_MODE = S_IFREG | 0600,
	TRUNCATE_BYTES = 64 << 10,
	READ_MAX_BYTES = 4 << 20, /* of a larger file, only the end is read */
	LINE_MAX_BYTES = 64,
	PATH_BYTES = sizeof((struct agent_attempt *)0)->dir + sizeof "/" FILE_NAME
};

static void path_of(const struct agent_attempt *t, char path[PATH_BYTES])
{
	(void)snprintf(path, PATH_BYTES, "%s/" FILE_NAME, t->dir);
}

const char *progress_file_make(const struct agent *a, const struct agent_attempt *t, struct mu_arena *arena)
{
	char path[PATH_BYTES];
	struct stat st;

	if (!t->order->rules->has_progress_file)
		return NULL;
	path_of(t, path);
	bool exists = lstat(path, &st) == 0;
	bool needs_owner = geteuid() == 0 && !(exists && st.st_uid == t->order->uid);

	if ((!exists && mknod(path, FILE_MODE, 0)) ||
	    (needs_owner && lchown(path, t->order->uid, t->order->gid))) {
		diag_error("job %u cannot report its progress: %s: %s", t->order->job, path, strerror(errno));
		return "/dev/null";
	}
	return mu_arena_strdup(arena, path);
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

bool progress_file_stat(const struct agent_attempt *t, struct stat *ret)
{
	char path[PATH_BYTES];

	path_of(t, path);
	return lstat(path, ret) == 0 && !is_empty(ret);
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

	if (argument) {
		if (strcasecmp(verb, "pause") != 0 || strtok_r(NULL, BLANKS, &rest) ||
		    !parse_pause(argument, &news->pause_sec))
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
	return news->has_pause || news->has_checkpoint || (news->has_report && !request->has_reported);
}

static int take_lines(int fd, const struct take_request *request, struct progress_news *news)
{
	MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};
	struct stat st;

	if (fstat(fd, &st) || !S_ISREG(st.st_mode) || erase_lines(fd, &request->stored))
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
	int code = fd < 0 ? MU_EIO : take_lines(fd, request, &news);

	(void)err;
	if (fd >= 0)
		close(fd);
	mu_buf_add(out, &news, sizeof news);
	return code;
}

int progress_file_take(const struct agent_attempt *t, const struct progress_lines *stored,
		       bool takes_open_line, unsigned wait_msec, struct progress_news *ret)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf out = {0};
	char path[PATH_BYTES];

	path_of(t, path);
	struct take_request take = {*stored, takes_open_line, t->record->progress != NULL};
	struct offload request = {.work = take_file,
				  .name = path,
				  .data = &take,
				  .data_bytes = sizeof take,
				  .wait_msec = wait_msec};
	int code = offload_call(&request, &out, NULL);

	if (code == 0)
		memcpy(ret, out.data, sizeof *ret);
	return code;
}
