/* log/ctld/runtime/pacing.c: see pacing.h. */
#include "log/ctld/runtime/pacing.h"

#include <stdlib.h>
#include <sys/param.h>

#include "log/ctld/runtime/post.h"
#include "log/ctld/runtime/quota.h"
#include "log/ctld/runtime/req.h"
#include "proto/base/alloc.h"

enum {
	/* Of the default quota of 100 ms, these let 8 writes run at once at first, and at most 64. */
	FIRST_ESTIMATE_USEC = 12500,
	LEAST_ESTIMATE_USEC = 1563,
	/* A longer time is a pause of the host rather than the request's work. */
	MOST_USEC = 1000000,
	/* Commands send their request to a second controller after 2.5 s. */
	QUEUED_MSEC = 1500,
	/* From this backlog on, each user has only the two small rooms. Reads and job launches wait for the backlog. */
	BACKLOG_BYTES = 8 << 20,
	BACKLOG_ROOM_USEC = 4000,
	BACKLOG_ROOM_BYTES = 256 << 10,
	/* What is stored besides an event: its answer, its index rows and its part of the entry. */
	BYTES_PER_EVENT = 256,
};

/* The owner of writes that are in progress or queued. */
struct ctl_writer {
	uint64_t owner;
	unsigned in_progress;
	int64_t estimate_usec;
	struct ctl_req *first, *last; /* queued */
};

static struct {
	struct mu_map writers, queues; /* both by owner; the second has only writers with queued requests */
	struct ctl_req *running;       /* in ctl_pacing_run, and not freed yet */
	int64_t running_since_usec;
	bool has_backlog;
} pacing;

static struct ctl_writer *writer_of(uint64_t owner)
{
	struct ctl_writer *w = mu_map_get_u64(&pacing.writers, owner);

	if (w)
		return w;
	w = mu_malloc(sizeof *w);
	*w = (struct ctl_writer){.owner = owner, .estimate_usec = FIRST_ESTIMATE_USEC};
	mu_map_put_u64(&pacing.writers, owner, w);
	return w;
}

static void drop_if_idle(struct ctl_writer *w)
{
	if (w->in_progress || w->first)
		return;
	mu_map_del_u64(&pacing.writers, w->owner);
	free(w);
}

/* The quota that W has used up, or CTL_QUOTA_COUNT. */
static enum ctl_quota exhausted_quota(const struct ctl_writer *w)
{
	int64_t now_msec = ctl_mono_msec();

	if (ctl_quota_wait_msec(CTL_QUOTA_WRITE_BYTES, w->owner, now_msec))
		return CTL_QUOTA_WRITE_BYTES;
	if (ctl_quota_wait_msec(CTL_QUOTA_WRITE_USEC, w->owner, now_msec))
		return CTL_QUOTA_WRITE_USEC;
	return CTL_QUOTA_COUNT;
}

static void begin_write(struct ctl_writer *w, struct ctl_req *req)
{
	w->in_progress++;
	req->pacing.writer = w;
	req->pacing.held_usec = w->estimate_usec;
	req->pacing.held_bytes = (int64_t)req->raw.len;
	ctl_quota_hold(CTL_QUOTA_WRITE_USEC, w->owner, req->pacing.held_usec);
	ctl_quota_hold(CTL_QUOTA_WRITE_BYTES, w->owner, req->pacing.held_bytes);
}

static void enqueue(struct ctl_writer *w, struct ctl_req *req)
{
	req->pacing.refuse_msec = ctl_mono_msec() + QUEUED_MSEC;
	req->next = NULL;
	if (w->first) {
		w->last->next = req;
	} else {
		w->first = req;
		mu_map_put_u64(&pacing.queues, w->owner, w);
	}
	w->last = req;
}

static struct ctl_req *dequeue(struct ctl_writer *w)
{
	struct ctl_req *req = w->first;

	w->first = req->next;
	req->next = NULL;
	if (!w->first)
		mu_map_del_u64(&pacing.queues, w->owner);
	return req;
}

static bool is_write(const Mu__Request *request)
{
	switch (request->ask_case) {
	case MU__REQUEST__ASK_SUBMIT:
	case MU__REQUEST__ASK_KILL:
	case MU__REQUEST__ASK_CRON_TABLE:
		return true;
	case MU__REQUEST__ASK_EVENT: /* A controller's own audit records are bounded by CTL_QUOTA_DENIALS. */
		return request->event->event && request->event->event->kind_case != MU__EVENT__KIND_ASKED;
	default:
		return false;
	}
}

bool ctl_is_users_write(const struct ctl *c, const struct ctl_req *req)
{
	const Mu__Author *author = req->author;

	if (!is_write(req->request) || author->node || author->operator_)
		return false;
	return !sch_founded(c->st) || !sch_is_operator(c->st, author);
}

bool ctl_pacing_admit(struct ctl *c, struct ctl_req *req)
{
	if (req->pacing.writer || !ctl_is_users_write(c, req))
		return true;
	struct ctl_writer *w =
	    writer_of(ctl_quota_owner(req->author->uid, ctl_request_is_cancellation(req->request)));
	bool has_turn = !w->first && exhausted_quota(w) == CTL_QUOTA_COUNT;

	/* What may be in the log already cannot be refused as not done. */
	if (has_turn || req->maybe_in_log)
		begin_write(w, req);
	else
		enqueue(w, req);
	return req->pacing.writer != NULL;
}

/* False if the first request of W must go on waiting. May free W. */
static bool serve_first(struct ctl *c, struct ctl_writer *w, const struct ctl_pacing_outcomes *outcomes)
{
	enum ctl_quota quota = exhausted_quota(w);

	if (quota == CTL_QUOTA_COUNT) {
		struct ctl_req *req = dequeue(w);

		begin_write(w, req);
		outcomes->resume(c, req);
		return true;
	}
	if (ctl_mono_msec() < w->first->pacing.refuse_msec)
		return false;
	outcomes->refuse(c, dequeue(w), quota, w->owner);
	drop_if_idle(w);
	return true;
}

static void follow_backlog(bool has_backlog)
{
	if (has_backlog == pacing.has_backlog)
		return;
	pacing.has_backlog = has_backlog;
	ctl_quota_set_room(CTL_QUOTA_WRITE_USEC, has_backlog ? BACKLOG_ROOM_USEC : CTL_QUOTA_AMPLE);
	ctl_quota_set_room(CTL_QUOTA_WRITE_BYTES, has_backlog ? BACKLOG_ROOM_BYTES : CTL_QUOTA_AMPLE);
}

void ctl_pacing_resume(struct ctl *c, size_t backlog_bytes, const struct ctl_pacing_outcomes *outcomes)
{
	uint64_t owner = 0;

	follow_backlog(backlog_bytes >= BACKLOG_BYTES);
	for (struct ctl_writer *w; (w = mu_map_next_u64(&pacing.queues, owner, &owner));)
		if (!serve_first(c, w, outcomes))
			owner++;
}

static void stop_running(void)
{
	if (pacing.running)
		ctl_pacing_add_time(pacing.running, ctl_mono_usec() - pacing.running_since_usec);
	pacing.running = NULL;
}

void ctl_pacing_run(struct ctl *c, struct ctl_req *req, void (*work)(struct ctl *c, struct ctl_req *req))
{
	stop_running(); /* The work for one request can lead to that for others. */
	if (req->pacing.writer) {
		pacing.running = req;
		pacing.running_since_usec = ctl_mono_usec();
	}
	work(c, req);
	stop_running();
}

void ctl_pacing_add_time(struct ctl_req *req, int64_t usec)
{
	atomic_fetch_add(&req->pacing.used_usec, usec);
}

void ctl_pacing_add_bytes(struct ctl_req *req, size_t bytes)
{
	const struct ctl_writer *w = req->pacing.writer;

	if (!w)
		return;
	int64_t now_msec = ctl_mono_msec();
	ctl_quota_spend(CTL_QUOTA_WRITE_BYTES, w->owner, (int64_t)bytes, now_msec);
	ctl_quota_spend(CTL_QUOTA_LOG_BYTES, w->owner, (int64_t)bytes, now_msec);
}

void ctl_pacing_add_event(struct ctl_req *req, size_t bytes)
{
	ctl_pacing_add_bytes(req, bytes + BYTES_PER_EVENT);
	if (req->pacing.writer)
		ctl_quota_spend(CTL_QUOTA_CHANGES, req->pacing.writer->owner, 1, ctl_mono_msec());
}

void ctl_pacing_done(struct ctl_req *req)
{
	struct ctl_writer *w = req->pacing.writer;

	if (!w)
		return;
	if (pacing.running == req)
		stop_running();
	int64_t used_usec = atomic_load(&req->pacing.used_usec);
	used_usec = MIN(used_usec, MOST_USEC);
	ctl_quota_spend(CTL_QUOTA_WRITE_USEC, w->owner, used_usec, ctl_mono_msec());
	ctl_quota_release(CTL_QUOTA_WRITE_USEC, w->owner, req->pacing.held_usec);
	ctl_quota_release(CTL_QUOTA_WRITE_BYTES, w->owner, req->pacing.held_bytes);
	/* The estimate rises at once and falls slowly. */
	int64_t decayed_usec = MAX(w->estimate_usec * 3 / 4, LEAST_ESTIMATE_USEC);
	w->estimate_usec = MAX(used_usec, decayed_usec);
	w->in_progress--;
	drop_if_idle(w);
}
