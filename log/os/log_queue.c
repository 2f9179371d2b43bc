/* log/os/log_queue.c: see log_queue.h. */
#include "log/os/log_queue.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <stdatomic.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <syslog.h>
#include <unistd.h>

#include "log/os/clock.h"
#include "log/os/fds.h"
#include "log/os/safe_open.h"
#include "log/os/thread.h"

enum { QUEUE_BYTES = 1 << 20, FLUSH_MSEC = 2000, PRIORITY_BYTES = sizeof "<3>" - 1 };

struct log_queue {
	int pipe[2], fd;
	const char *path;
	bool isolated;
	atomic_bool started, writing, reopen;
	atomic_uint dropped;
	char text[QUEUE_BYTES + 1]; /* takes the whole pipe, so that no line is split */
};

static void write_lines(const struct log_queue *q, const char *text)
{
	for (size_t left = strlen(text); left;) {
		ssize_t len;

		if (q->fd == LOG_QUEUE_SYSLOG) {
			len = (ssize_t)strcspn(text, "\n");
			if (len > PRIORITY_BYTES)
				syslog(LOG_DAEMON | LOG_PRI(text[1] - '0'), "%.*s", (int)len - PRIORITY_BYTES,
				       text + PRIORITY_BYTES);
			len += text[len] != 0;
		} else if ((len = write(q->fd, text, left)) <= 0) {
			return;
		}
		text += len;
		left -= (size_t)len;
	}
}

static void reopen_file(struct log_queue *q)
{
	int fd = safe_open(q->path, O_WRONLY | O_APPEND | O_CREAT | O_CLOEXEC | O_NOCTTY, 0640);

	if (fd < 0) {
		char line[512];

		(void)snprintf(line, sizeof line, "error: cannot reopen %.300s: %s\n", q->path,
			       strerror(errno));
		write_lines(q, line);
		return;
	}
	close(q->fd);
	q->fd = fd;
}

static void write_queued(struct log_queue *q)
{
	ssize_t len = read(q->pipe[0], q->text, QUEUE_BYTES);
	/* After the read: an empty pipe would not wake the thread for what was dropped just before it. */
	unsigned dropped = atomic_exchange(&q->dropped, 0);

	if (atomic_exchange(&q->reopen, false))
		reopen_file(q);
	q->text[len > 0 ? len : 0] = 0;
	for (ssize_t at = 0; at < len;
	     at += (ssize_t)strlen(q->text + at) + 1) /* A NUL only wakes the thread. */
		write_lines(q, q->text + at);
	if (!dropped)
		return;
	(void)snprintf(q->text, sizeof q->text,
		       "%serror: %u messages were dropped while the log was blocked\n", q->path ? "" : "<3>",
		       dropped);
	write_lines(q, q->text);
}

static void *run_writer(void *arg)
{
	struct log_queue *q = arg;

	q->isolated = q->path && fds_isolate_thread(q->pipe[0], q->fd) == 0;
	atomic_store(&q->started, true);
	for (;;) {
		struct pollfd readable = {q->pipe[0], POLLIN, 0};

		if (poll(&readable, 1, -1) > 0 && !(readable.revents & POLLIN))
			return NULL;
		atomic_store(&q->writing, true);
		write_queued(q);
		atomic_store(&q->writing, false);
	}
}

struct log_queue *log_queue_new(int fd, const char *path)
{
	struct log_queue *q = calloc(1, sizeof *q);

	if (!q || pipe2(q->pipe, O_CLOEXEC | O_NONBLOCK)) {
		free(q);
		return NULL;
	}
	(void)fcntl(q->pipe[1], F_SETPIPE_SZ, QUEUE_BYTES);
	q->fd = fd;
	q->path = path;
	if (thread_start_detached(run_writer, q)) {
		close(q->pipe[0]);
		close(q->pipe[1]);
		free(q);
		return NULL;
	}
	while (!atomic_load(&q->started))
		clock_sleep_msec(1);
	if (q->isolated)
		close(fd);
	return q;
}

void log_queue_add(struct log_queue *q, const char *line, size_t len)
{
	if (write(q->pipe[1], line, len) < 0)
		atomic_fetch_add(&q->dropped, 1);
}

int log_queue_fd(const struct log_queue *q)
{
	return q->pipe[1];
}

void log_queue_reopen(struct log_queue *q)
{
	atomic_store(&q->reopen, true);
	log_queue_add(q, "", 1);
}

void log_queue_flush(struct log_queue *q)
{
	for (int msec = 0, bytes = 0; q && msec < FLUSH_MSEC; msec++) {
		if (ioctl(q->pipe[1], FIONREAD, &bytes) || (!bytes && !atomic_load(&q->writing)))
			return;
		clock_sleep_msec(1);
	}
}
