/* cli/history/output_file.c: see output_file.h. */
#include "cli/history/output_file.h"

#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <sys/param.h>
#include <sys/stat.h>
#include <unistd.h>

#include "cli/client/message.h"
#include "log/os/path_refresh.h"
#include "proto/base/printable.h"

enum { CHUNK_BYTES = 65536 };

void output_sink_end_line(struct output_sink *sink)
{
	if (sink->open_line)
		(void)fputc('\n', sink->stream);
	sink->open_line = NULL;
	sink->after_return = false;
}

/* A progress bar returns to the start of its line, and would overwrite the label. So that is repeated. */
static void put_labelled(const struct output_file *f, const uint8_t *text, size_t len)
{
	struct output_sink *sink = f->sink;

	if (len && sink->other->open_line) {
		output_sink_end_line(sink->other);
		(void)fflush(sink->other->stream);
	}
	if (len && sink->open_line != f)
		output_sink_end_line(sink);
	for (size_t i = 0; i < len; i++) {
		if (!sink->open_line || (sink->after_return && text[i] != '\n' && text[i] != '\r'))
			(void)fprintf(sink->stream, "%s: ", f->label);
		(void)putc_unlocked(text[i], sink->stream);
		sink->open_line = text[i] == '\n' ? NULL : f;
		sink->after_return = text[i] == '\r';
	}
}

/* Another user must not send escape sequences to the caller's terminal. */
static void put(const struct output_file *f, uint8_t *text, size_t len)
{
	if (!f->is_callers && isatty(fileno(f->sink->stream)))
		len = mu_mask_unprintable(text, len, true);
	if (f->label)
		put_labelled(f, text, len);
	else
		(void)fwrite(text, 1, len, f->sink->stream);
}

/* Reads FD backwards. Returns where its last LINES begin, or -1 with errno set. */
static off_t start_of_last_lines(int fd, off_t size, int64_t lines)
{
	uint8_t chunk[CHUNK_BYTES];

	if (!lines)
		return size;
	for (off_t end = size - 1; end > 0;) { /* The last byte is part of the last line, whatever it is. */
		off_t start = MAX(end - CHUNK_BYTES, 0);
		ssize_t len = pread(fd, chunk, (size_t)(end - start), start);

		if (len < 0)
			return -1;
		for (; len > 0; len--)
			if (chunk[len - 1] == '\n' && --lines == 0)
				return start + len;
		end = start;
	}
	return 0;
}

static void note_printed(struct output_file *f, int fd, off_t printed)
{
	size_t wanted = (size_t)MIN(printed, OUTPUT_TAIL_BYTES);
	ssize_t len = pread(fd, f->tail, wanted, printed - (off_t)wanted);

	f->printed = printed;
	f->tail_len = len == (ssize_t)wanted ? wanted : 0;
}

static bool still_has_tail(const struct output_file *f, int fd)
{
	uint8_t now[OUTPUT_TAIL_BYTES];
	ssize_t len = pread(fd, now, f->tail_len, f->printed - (off_t)f->tail_len);

	return len < 0 || ((size_t)len == f->tail_len && memcmp(now, f->tail, f->tail_len) == 0);
}

/* Returns NULL, or why FD cannot be read. */
static const char *print_from(const struct cli *c, struct output_file *f, int fd)
{
	uint8_t chunk[CHUNK_BYTES];
	struct stat st;

	/* An open through /proc does not make every version of NFS fetch the size. */
	(void)statx(fd, "", AT_EMPTY_PATH | AT_STATX_FORCE_SYNC, STATX_SIZE, &(struct statx){0});
	if (fstat(fd, &st))
		return strerror(errno);
	f->is_callers = f->owner == getuid() && st.st_uid == getuid();
	if (f->last_lines != OUTPUT_ALL_LINES) {
		off_t start = start_of_last_lines(fd, st.st_size, f->last_lines);

		if (start < 0)
			return strerror(errno);
		note_printed(f, fd, start);
	}
	if (!still_has_tail(f, fd)) {
		output_sink_end_line(f->sink);
		(void)fflush(f->sink->stream);
		cli_say(c, "%s was truncated; showing it from its start", f->path);
		f->printed = 0;
		f->tail_len = 0;
	}
	while (f->printed < st.st_size && !ferror(f->sink->stream)) {
		ssize_t len = pread(fd, chunk, sizeof chunk, f->printed);

		if (len < 0)
			return strerror(errno);
		if (len == 0)
			break;
		f->printed += len;
		f->tail_len = MIN((size_t)len, sizeof f->tail);
		memcpy(f->tail, chunk + len - f->tail_len, f->tail_len);
		put(f, chunk, (size_t)len);
	}
	(void)fflush(f->sink->stream);
	return NULL;
}

/* Returns NULL, or why the file with ST must not be opened. The job's owner has chosen it. Merely opening a device
 * can act on it, and the caller may be able to read files that the owner cannot. */
static const char *refusal(struct output_file *f, const struct stat *st)
{
	bool may_have_more_rights = f->owner != geteuid() && f->owner != 0;

	if (!S_ISREG(st->st_mode))
		return "it is not a regular file";
	f->is_foreign = may_have_more_rights && st->st_uid != f->owner;
	return f->is_foreign ? "it does not belong to the job's owner" : NULL;
}

/* Returns -1 after noting the trouble. The file that is checked is the one that is opened, whatever becomes of its
 * path in between. */
static int open_output(struct output_file *f)
{
	int pinned = open(f->path, O_PATH | O_CLOEXEC), fd = -1;
	struct stat st;
	bool is_found = pinned >= 0 && fstat(pinned, &st) == 0;
	char again[32];

	f->is_foreign = false;
	f->trouble = is_found ? refusal(f, &st) : NULL;
	f->is_hopeless = f->trouble != NULL;
	if (is_found && !f->trouble) {
		snprintf(again, sizeof again, "/proc/self/fd/%d", pinned);
		fd = open(again, O_RDONLY | O_NONBLOCK | O_CLOEXEC);
	}
	if (fd < 0 && !f->trouble) {
		f->is_hopeless = errno == EACCES;
		f->trouble = strerror(errno);
	}
	if (pinned >= 0)
		close(pinned);
	return fd;
}

void output_file_print(const struct cli *c, struct output_file *f)
{
	/* Until the file has been read, this host may remember that it was missing, or an earlier one of its name. */
	if (!f->printed || f->trouble)
		path_refresh(f->path);
	int fd = open_output(f);

	if (fd >= 0) {
		f->trouble = print_from(c, f, fd);
		close(fd);
	}
	f->last_lines = OUTPUT_ALL_LINES; /* All of a file that appears later is new. */
}
