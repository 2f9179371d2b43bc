/* log/ctld/runtime/post.c: the mailbox through which other threads reach the core, and the clocks it reads. */
#include "log/ctld/runtime/ctld.h"
#include "log/ctld/runtime/post.h"
#include "log/os/clock.h"
#include "proto/base/alloc.h"

#include <stdlib.h>

enum {
	ITERATION_USEC = 10 * 1000,
	ITEMS_PER_CHECK = 32, /* also the least that a caller gets done in one iteration */
};

struct ctl_note {
	struct ctl_note *next;
	ctl_fn fn;
	void *arg;
};

bool ctl_should_yield(struct ctl *c, unsigned done)
{
	if (!done || done % ITEMS_PER_CHECK || c->closing || !c->replica)
		return false;
	if (log_replica_busy_usec(c->replica) < ITERATION_USEC)
		return false;
	uv_async_send(&c->wake);
	return true;
}

bool ctl_should_put_off(struct ctl *c, uint64_t *put_off_in)
{
	bool is_long = !c->closing && c->replica && log_replica_busy_usec(c->replica) >= ITERATION_USEC;

	/* A caller can ask twice in one iteration: after the I/O callbacks and again from the timer. */
	if (!is_long || (*put_off_in && *put_off_in != log_replica_iteration(c->replica))) {
		*put_off_in = 0;
		return false;
	}
	*put_off_in = log_replica_iteration(c->replica);
	uv_async_send(&c->wake);
	return true;
}

/* Puts LIST, whose last link is TAIL, before the notes that have arrived meanwhile. */
static void put_back(struct ctl *c, struct ctl_note *list, struct ctl_note **tail)
{
	pthread_mutex_lock(&c->post_lock);
	*tail = c->post_first;
	if (!c->post_first)
		c->post_tail = tail;
	c->post_first = list;
	pthread_mutex_unlock(&c->post_lock);
}

static void on_wake(uv_async_t *handle)
{
	struct ctl *c = handle->data;
	struct ctl_note *list, **tail;

	pthread_mutex_lock(&c->post_lock);
	list = c->post_first;
	tail = c->post_tail;
	c->post_first = NULL;
	c->post_tail = &c->post_first;
	pthread_mutex_unlock(&c->post_lock);
	for (unsigned done = 0; list; done++) {
		struct ctl_note *note = list;

		if (ctl_should_yield(c, done)) {
			put_back(c, list, tail);
			return;
		}
		list = note->next;
		note->fn(c, note->arg);
		free(note);
	}
}

void ctl_post_init(struct ctl *c)
{
	pthread_mutex_init(&c->post_lock, NULL);
	c->post_tail = &c->post_first;
	uv_async_init(&c->loop, &c->wake, on_wake);
	c->wake.data = c;
}

void ctl_post(struct ctl *c, ctl_fn fn, void *arg)
{
	struct ctl_note *note = mu_calloc(1, sizeof *note);

	note->fn = fn;
	note->arg = arg;
	pthread_mutex_lock(&c->post_lock);
	*c->post_tail = note;
	c->post_tail = &note->next;
	pthread_mutex_unlock(&c->post_lock);
	uv_async_send(&c->wake);
}

int64_t ctl_mono_usec(void)
{
	return clock_mono_usec();
}

int64_t ctl_mono_msec(void)
{
	return ctl_mono_usec() / 1000;
}

int64_t ctl_wall_usec(const struct ctl *c)
{
	return clock_wall_usec() + c->opt.clock_skew_usec;
}
