/* query/read/rollup_builder.c: builds usage roll-ups in the background. */
#include "query/read/rollup_builder.h"

#include <pthread.h>
#include <signal.h>
#include <stdlib.h>
#include <time.h>

#include "query/read/usage.h"

enum { INTERVAL_SEC = 300 };

struct rollup_builder {
	struct view *view;
	rollup_prepare_fn prepare;
	rollup_report_fn report;
	pthread_t thread;
	pthread_mutex_t lock;
	pthread_cond_t stopped;
	_Atomic bool stop;
};

static void build_missing(struct rollup_builder *b)
{
	struct mu_err err = {0};
	unsigned built = 0;
	uint32_t day = 0;
	int code = 0;

	/* History that is still being filled in would outdate the work. */
	while (!b->stop && !view_backfill_next(b->view) &&
	       (code = usage_roll_up_next(b->view, &day, &err)) > 0)
		built++;
	if (built || code < 0)
		b->report(built, code < 0 ? err.text : NULL);
}

static void wait_for_next_pass(struct rollup_builder *b)
{
	struct timespec until;

	clock_gettime(CLOCK_MONOTONIC, &until);
	until.tv_sec += INTERVAL_SEC;
	pthread_mutex_lock(&b->lock);
	while (!b->stop && pthread_cond_timedwait(&b->stopped, &b->lock, &until) == 0)
		continue;
	pthread_mutex_unlock(&b->lock);
}

static void *run(void *arg)
{
	struct rollup_builder *b = arg;
	bool is_prepared = false;

	while (!b->stop) {
		if (!is_prepared)
			is_prepared = b->prepare(b->view, &b->stop);
		build_missing(b);
		wait_for_next_pass(b);
	}
	return NULL;
}

static void builder_free(struct rollup_builder *b)
{
	pthread_cond_destroy(&b->stopped);
	pthread_mutex_destroy(&b->lock);
	free(b);
}

struct rollup_builder *rollup_builder_start(struct view *v, rollup_prepare_fn prepare,
					    rollup_report_fn report)
{
	struct rollup_builder *b = calloc(1, sizeof *b);
	pthread_condattr_t monotonic;
	sigset_t all, before;

	if (!b)
		return NULL;
	b->view = v;
	b->prepare = prepare;
	b->report = report;
	pthread_mutex_init(&b->lock, NULL);
	pthread_condattr_init(&monotonic);
	pthread_condattr_setclock(&monotonic, CLOCK_MONOTONIC);
	pthread_cond_init(&b->stopped, &monotonic);
	pthread_condattr_destroy(&monotonic);
	/* Signals belong to the caller's threads. */
	sigfillset(&all);
	pthread_sigmask(SIG_BLOCK, &all, &before);
	int failed = pthread_create(&b->thread, NULL, run, b);
	pthread_sigmask(SIG_SETMASK, &before, NULL);
	if (!failed)
		return b;
	builder_free(b);
	return NULL;
}

struct rollup_builder *rollup_builder_stop(struct rollup_builder *b)
{
	if (!b)
		return NULL;
	pthread_mutex_lock(&b->lock);
	b->stop = true;
	pthread_cond_signal(&b->stopped);
	pthread_mutex_unlock(&b->lock);
	pthread_join(b->thread, NULL);
	builder_free(b);
	return NULL;
}
