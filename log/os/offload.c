/* log/os/offload.c: see offload.h. */
#include "log/os/offload.h"

#include <errno.h>
#include <fcntl.h>
#include <pthread.h>
#include <stdbool.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "log/os/clock.h"
#include "log/os/diag.h"
#include "log/os/fds.h"
#include "log/os/thread.h"
#include "proto/base/arena.h"

enum { KEEP_RESULT_USEC = 5000000, LOG_AFTER_USEC = 3000000 };

/* Until end_usec is set, the result belongs to the call's thread. */
struct call {
	struct call *next;
	struct mu_arena arena;
	struct offload request;
	int64_t start_usec, end_usec;
	bool logged;
	int code;
	struct mu_buf out;
	struct mu_err err;
};

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static pthread_cond_t ended = PTHREAD_COND_INITIALIZER;
static struct call *calls;

static void *run_call(void *arg)
{
	struct call *c = arg;

	if (!c->request.shares_descriptors)
		(void)fds_isolate_thread(-1, -1);
	c->code = c->request.work(c->request.name, c->request.data, &c->out, &c->err);
	pthread_mutex_lock(&lock);
	c->end_usec = clock_mono_usec();
	pthread_mutex_unlock(&lock);
	pthread_cond_broadcast(&ended);
	return NULL;
}

/* Frees TAKEN, which may be NULL, and expired results. */
static void remove_calls(const struct call *taken)
{
	for (struct call **link = &calls, *c; (c = *link);) {
		if (c != taken && (!c->end_usec || clock_mono_usec() - c->end_usec < KEEP_RESULT_USEC)) {
			link = &c->next;
			continue;
		}
		*link = c->next;
		mu_buf_free(&c->out);
		mu_arena_free(&c->arena);
		free(c);
	}
}

/* NULL if no thread is available. */
static struct call *find_or_start(const struct offload *request)
{
	unsigned running = 0;

	for (struct call *c = calls; c; c = c->next) {
		if (c->request.work != request->work)
			continue;
		if (strcmp(c->request.name, request->name) == 0)
			return c;
		running += !c->end_usec;
	}
	struct call *c = running < OFFLOAD_THREADS_MAX ? malloc(sizeof *c) : NULL;

	if (!c)
		return NULL;
	*c = (struct call){.next = calls, .request = *request, .start_usec = clock_mono_usec()};
	c->request.name = mu_arena_strdup(&c->arena, request->name);
	if (request->data_bytes)
		c->request.data = mu_arena_dup(&c->arena, request->data, request->data_bytes);
	calls = c;
	if (thread_start_detached(run_call, c) == 0)
		return c;
	remove_calls(c);
	return NULL;
}

/* The call is looked up after each wait, because another caller may have taken it. */
static struct call *wait_for_call(const struct offload *request)
{
	int64_t wait_usec = (request->wait_msec ? request->wait_msec : OFFLOAD_WAIT_MSEC) * INT64_C(1000);

	for (;;) {
		struct call *c = find_or_start(request);

		if (!c || c->end_usec || clock_mono_usec() >= c->start_usec + wait_usec)
			return c;
		int64_t until_usec = c->start_usec + wait_usec;
		struct timespec until = {until_usec / 1000000, until_usec % 1000000 * 1000};

		pthread_cond_clockwait(&ended, &lock, CLOCK_MONOTONIC, &until);
	}
}

int offload_call(const struct offload *request, struct mu_buf *out, struct mu_err *err)
{
	int code;

	pthread_mutex_lock(&lock);
	remove_calls(NULL);
	struct call *c = wait_for_call(request);

	if (c && c->end_usec) {
		code = c->code ? mu_fail(err, c->code, "%s", c->err.text) : 0;
		if (out && c->out.len)
			mu_buf_add(out, c->out.data, c->out.len);
		remove_calls(c);
	} else {
		code = mu_fail(err, MU_EBUSY, "access to %s hangs; check its server", request->name);
		if (c && !c->logged && clock_mono_usec() - c->start_usec >= LOG_AFTER_USEC) {
			c->logged = true;
			diag_error("access to %s hangs; work that needs it is waiting", request->name);
		}
	}
	pthread_mutex_unlock(&lock);
	return code;
}

static int read_file(const char *path, const void *max_bytes, struct mu_buf *out, struct mu_err *err)
{
	char block[4096];
	size_t left = *(const size_t *)max_bytes;

	int fd = open(path, O_RDONLY | O_CLOEXEC | O_NOCTTY);
	ssize_t len = fd < 0 ? -1 : 0;

	while (fd >= 0 && left && (len = read(fd, block, left < sizeof block ? left : sizeof block)) > 0) {
		mu_buf_add(out, block, (size_t)len);
		left -= (size_t)len;
	}
	int code = len < 0 ? mu_fail(err, MU_EIO, "%s", strerror(errno)) : 0;

	if (fd >= 0)
		close(fd);
	return code;
}

int offload_read_file(const char *path, size_t max_bytes, struct mu_buf *out, struct mu_err *err)
{
	return offload_call(&(struct offload){read_file, path, &max_bytes, sizeof max_bytes, 0, false}, out,
			    err);
}

int offload_probe(const char *path, struct mu_err *err)
{
	struct mu_err cause = {0};

	return offload_read_file(path, 0, NULL, &cause) == MU_EBUSY ? mu_fail(err, MU_EBUSY, "%s", cause.text)
								    : 0;
}
