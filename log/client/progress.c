/* log/client/progress.c: see progress.h. A thread draws the line, so it also moves while the caller is blocked. */
#include "log/client/progress.h"

#include <pthread.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include "log/os/clock.h"

enum { QUIET_MSEC = 2000, REDRAW_MSEC = 250, LINE_COLUMNS = 79 };

struct progress {
	pthread_t thread;
	pthread_mutex_t lock;
	pthread_cond_t wake;
	const char *label;
	int report_fd; /* -1: draw instead */
	unsigned depth, pauses;
	bool running, stop;
	int shown; /* columns of the line on the terminal */
	int64_t start_msec, drawn_msec;
	_Atomic uint64_t done, total;
};

static _Thread_local struct progress own;

static int64_t now_msec(void)
{
	return clock_mono_usec() / 1000;
}

/* Overwrites the line with TEXT, using no escape sequences. */
static void show(struct progress *p, const char *text)
{
	char line[LINE_COLUMNS + 3];
	int len = snprintf(line, sizeof line, "\r%-*.*s\r", p->shown, LINE_COLUMNS, text);

	if ((p->shown || *text) && write(STDERR_FILENO, line, (size_t)len) == len)
		p->shown = (int)strnlen(text, LINE_COLUMNS);
}

static void update(struct progress *p)
{
	uint64_t numbers[2] = {p->done, p->total};
	int64_t now = now_msec();
	long long sec = (now - p->start_msec) / 1000;
	char text[2 * LINE_COLUMNS];

	if (p->report_fd >= 0) {
		if (pwrite(p->report_fd, numbers, sizeof numbers, 0) < 0)
			p->stop = true;
		return;
	}
	pid_t foreground = tcgetpgrp(STDERR_FILENO);
	if (p->pauses || now - p->start_msec < QUIET_MSEC || (foreground > 0 && foreground != getpgrp()))
		return;
	if (numbers[1] && numbers[0] <= numbers[1])
		snprintf(text, sizeof text, "%s: %.0f%%, %lld s", p->label,
			 100.0 * (double)numbers[0] / (double)numbers[1], sec);
	else
		snprintf(text, sizeof text, "%s: %lld s", p->label, sec);
	show(p, text);
	p->drawn_msec = now;
}

static void *run(void *arg)
{
	struct progress *p = arg;

	pthread_mutex_lock(&p->lock);
	while (!p->stop) {
		int64_t next = now_msec() + REDRAW_MSEC;
		struct timespec until = {.tv_sec = next / 1000, .tv_nsec = next % 1000 * 1000000};

		pthread_cond_clockwait(&p->wake, &p->lock, CLOCK_MONOTONIC, &until);
		if (!p->stop)
			update(p);
	}
	pthread_mutex_unlock(&p->lock);
	return NULL;
}

void progress_begin(const char *label)
{
	const char *fd = getenv(PROGRESS_FD_VARIABLE);
	sigset_t all, before;

	if (own.depth++ || (!fd && !isatty(STDERR_FILENO)))
		return;
	own = (struct progress){.lock = PTHREAD_MUTEX_INITIALIZER,
				.wake = PTHREAD_COND_INITIALIZER,
				.label = label,
				.report_fd = fd ? (int)strtol(fd, NULL, 10) : -1,
				.depth = 1,
				.start_msec = now_msec()};
	if (isatty(STDOUT_FILENO))
		fflush(stdout);
	sigfillset(&all); /* Signals stay with the caller. */
	pthread_sigmask(SIG_SETMASK, &all, &before);
	own.running = pthread_create(&own.thread, NULL, run, &own) == 0;
	pthread_sigmask(SIG_SETMASK, &before, NULL);
}

void progress_set(uint64_t done, uint64_t total)
{
	if (!own.running || own.depth > 1)
		return;
	atomic_store_explicit(&own.done, done, memory_order_relaxed);
	atomic_store_explicit(&own.total, total, memory_order_relaxed);
}

void progress_pause(void)
{
	if (!own.running)
		return;
	pthread_mutex_lock(&own.lock);
	own.pauses++;
	show(&own, "");
	pthread_mutex_unlock(&own.lock);
}

void progress_resume(void)
{
	if (!own.running)
		return;
	if (isatty(STDOUT_FILENO))
		fflush(stdout);
	pthread_mutex_lock(&own.lock);
	own.pauses--;
	if (now_msec() - own.drawn_msec >= REDRAW_MSEC)
		update(&own);
	pthread_mutex_unlock(&own.lock);
}

void progress_end(void)
{
	if (--own.depth || !own.running)
		return;
	pthread_mutex_lock(&own.lock);
	own.stop = true;
	pthread_cond_signal(&own.wake);
	pthread_mutex_unlock(&own.lock);
	pthread_join(own.thread, NULL);
	show(&own, "");
	own.running = false;
}
