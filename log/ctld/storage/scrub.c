/* log/ctld/storage/scrub.c: see scrub.h.
 *
 * The view is read through a second, read-only instance, which also proves that MANIFEST, CURRENT and the
 * write-ahead log can be loaded. Files change meanwhile, so only a failure that repeats counts as damage. */
#include "log/ctld/storage/scrub.h"

#include <inttypes.h>
#include <stdlib.h>
#include <unistd.h>

#include "log/ctld/runtime/post.h"
#include "log/os/diag.h"
#include "log/shared/state_dir.h"
#include "query/check/check.h"

enum {
	STEP_BYTES = 1 << 20,
	STEP_PAUSE_MSEC = 100,
	STEPS_PER_OPEN = 256, /* an open instance keeps deleted tables on the disk */
	TRIES = 4,
	RETRY_MSEC = 300,
	WATCH_MSEC = 250,
	REST_MSEC = 60000, /* between passes, or ... */
	REST_FACTOR = 20   /* ... this many times as long as the last one took */
};

static struct {
	pthread_t thread;
	pthread_mutex_t lock;
	pthread_cond_t stopped;
	bool stop;
	struct log_scan log;
} scrub = {.lock = PTHREAD_MUTEX_INITIALIZER, .stopped = PTHREAD_COND_INITIALIZER};

/* False if the thread must end. */
static bool rest(int64_t msec)
{
	struct timespec until;

	clock_gettime(CLOCK_MONOTONIC, &until);
	until.tv_nsec += msec * 1000000;
	until.tv_sec += until.tv_nsec / 1000000000;
	until.tv_nsec %= 1000000000;
	pthread_mutex_lock(&scrub.lock);
	while (!scrub.stop &&
	       pthread_cond_clockwait(&scrub.stopped, &scrub.lock, CLOCK_MONOTONIC, &until) == 0)
		continue;
	bool stop = scrub.stop;
	pthread_mutex_unlock(&scrub.lock);
	return !stop;
}

static void check_log(struct ctl *c)
{
	struct log_scan log = {0};
	struct mu_err err = {0};

	for (unsigned i = 0; i < TRIES && (!i || log.damage.code); i++) {
		if (i && !rest(RETRY_MSEC))
			return;
		if (state_check_log(c->state_dir, c->view, view_pos(c->view), &log, &err)) {
			diag_error("Cannot verify the Raft log: %s", err.text);
			return;
		}
	}
	pthread_mutex_lock(&scrub.lock);
	scrub.log = log;
	pthread_mutex_unlock(&scrub.lock);
}

/* Sets *PROGRESS if anything was verified. */
static int check_view_part(struct ctl *c, struct view_check_cursor *cursor, bool *progress,
			   struct mu_err *err)
{
	uint64_t written = view_pos(c->view);
	struct view *stored = NULL;
	int code = view_check_open(c->view_dir, &stored, err);

	if (!code && view_pos(stored) < written)
		code = mu_fail(err, MU_ECORRUPT, "its files end at position %" PRIu64 " instead of %" PRIu64,
			       view_pos(stored), written);
	for (unsigned i = 0; !code && !cursor->done && i < STEPS_PER_OPEN; i++) {
		code = view_check_step(stored, cursor, STEP_BYTES, err);
		*progress = *progress || !code;
		if (!rest(cursor->key.len ? STEP_PAUSE_MSEC : 0))
			break;
	}
	view_close(stored);
	return code;
}

static void check_view(struct ctl *c)
{
	struct view_check_cursor cursor = {0};
	struct mu_err err = {0};
	unsigned failures = 0;
	int code = 0;

	while (!cursor.done && failures < TRIES && rest(code ? RETRY_MSEC : 0)) {
		bool progress = false;

		code = check_view_part(c, &cursor, &progress, &err);
		failures = progress ? 0 : failures + 1;
	}
	mu_buf_free(&cursor.key);
	if (failures == TRIES && (code == MU_ECORRUPT || code == MU_ENOENT))
		view_set_damaged(c->view, err.text);
	else if (failures == TRIES)
		diag_error("Cannot verify the query database: %s", err.text);
}

/* Cheap signs of trouble. A new one starts a pass at once. */
static unsigned symptoms(struct ctl *c)
{
	return (access(STATE_PATH(c->state_dir, STATE_VIEW "/CURRENT"), F_OK) != 0) +
	       (access(STATE_PATH(c->state_dir, STATE_LOG "/metadata1"), F_OK) != 0) +
	       view_is_damaged(c->view, NULL);
}

static void *run(void *arg)
{
	struct ctl *c = arg;
	const char *for_tests = getenv("MUSTER_SCRUB_MSEC");
	int64_t least = for_tests ? strtoll(for_tests, NULL, 10) : REST_MSEC,
		due = ctl_mono_msec() + least / 4;
	bool identity_saved = false;
	unsigned known = 0;

	do {
		identity_saved = identity_saved || !state_save_identity(c->state_dir, c->opt.name, NULL);
		if (!atomic_load(&c->founded) || atomic_load(&c->rebuilding))
			continue;
		int64_t began = ctl_mono_msec();
		unsigned seen = symptoms(c);
		if (!atomic_exchange(&c->scrub_now, false) && began < due && seen <= known)
			continue;
		known = seen;
		identity_saved = false;
		check_log(c);
		if (!view_is_damaged(c->view, NULL))
			check_view(c);
		int64_t pause = for_tests ? 0 : (ctl_mono_msec() - began) * REST_FACTOR;
		due = ctl_mono_msec() + (pause > least ? pause : least);
	} while (rest(WATCH_MSEC));
	return NULL;
}

void ctl_scrub_start(struct ctl *c)
{
	if (pthread_create(&scrub.thread, NULL, run, c))
		diag_fatal("Cannot start the thread that verifies stored data.");
	(void)pthread_setname_np(scrub.thread, "scrub");
}

void ctl_scrub_stop(void)
{
	pthread_mutex_lock(&scrub.lock);
	scrub.stop = true;
	pthread_cond_signal(&scrub.stopped);
	pthread_mutex_unlock(&scrub.lock);
	pthread_join(scrub.thread, NULL);
}

struct log_scan ctl_scrub_log(void)
{
	pthread_mutex_lock(&scrub.lock);
	struct log_scan log = scrub.log;
	pthread_mutex_unlock(&scrub.lock);
	return log;
}
