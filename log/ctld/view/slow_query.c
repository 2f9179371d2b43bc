/* log/ctld/view/slow_query.c: see slow_query.h. */
#include "log/ctld/view/slow_query.h"

#include <string.h>

#include "log/ctld/runtime/post.h"
#include "log/ctld/runtime/reply.h"
#include "log/ctld/runtime/req.h"
#include "proto/schema/pb.h"
#include "proto/schema/reply.h"

enum { HOLD_MSEC = 1000, REPEAT_WAIT_MSEC = 2000, LIMIT_MINUTES = 10 };

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static pthread_cond_t repeated = PTHREAD_COND_INITIALIZER;
static struct ctl_slow_query *running; /* at most one for each thread */

/* A node would turn to the next controller. */
static bool client_repeats(const struct ctl_req *req)
{
	return req->call && req->request->id && !req->author->node;
}

static int64_t cpu_nsec(clockid_t clock)
{
	struct timespec used = {0};

	(void)clock_gettime(clock, &used);
	return used.tv_sec * INT64_C(1000000000) + used.tv_nsec;
}

static void take_call(struct ctl_slow_query *q, struct ctl_req *req)
{
	q->call = req->call;
	q->who = req->who;
	q->who.token_user = q->who.as_user = NULL;
	q->asked_msec = req->received_usec / 1000;
	req->call = NULL;
}

void ctl_slow_query_begin(struct ctl_slow_query *q, struct ctl_req *req)
{
	*q = (struct ctl_slow_query){.began_msec = ctl_mono_msec()};
	if (!client_repeats(req) || pthread_getcpuclockid(pthread_self(), &q->cpu_clock))
		return;
	q->req = req;
	take_call(q, req);
	pthread_mutex_lock(&lock);
	q->next = running;
	running = q;
	pthread_mutex_unlock(&lock);
}

void ctl_slow_query_end(struct ctl_slow_query *q)
{
	struct ctl_slow_query **link = &running;

	if (!q->req)
		return;
	pthread_mutex_lock(&lock);
	int64_t until_msec = q->told_msec + REPEAT_WAIT_MSEC;
	struct timespec until = {until_msec / 1000, until_msec % 1000 * 1000000};

	for (int is_late = 0; !q->call && !is_late;)
		is_late = pthread_cond_clockwait(&repeated, &lock, CLOCK_MONOTONIC, &until);
	while (*link != q)
		link = &(*link)->next;
	*link = q->next;
	pthread_mutex_unlock(&lock);
	q->req->call = q->call;
	q->req->who = q->who;
}

static bool is_repeat(const struct ctl_req *req, const struct ctl_req *first)
{
	return req->author->uid == first->author->uid && req->raw.len == first->raw.len &&
	       memcmp(req->raw.data, first->raw.data, req->raw.len) == 0;
}

bool ctl_slow_query_take_repeat(struct ctl *c, struct ctl_req *req)
{
	pthread_mutex_lock(&lock);
	struct ctl_slow_query *q = running;

	while (q && (q->call || !is_repeat(req, q->req)))
		q = q->next;
	if (q) {
		take_call(q, req);
		pthread_cond_broadcast(&repeated);
	}
	pthread_mutex_unlock(&lock);
	if (q)
		ctl_req_free(c, req);
	return q != NULL;
}

static void report(struct ctl *c, struct ctl_slow_query *q, int64_t now_msec)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf body = {0};
	Mu__Reply reply = MU__REPLY__INIT;
	struct mu_err err = {0};

	reply.has_work_left = now_msec - q->began_msec < LIMIT_MINUTES * INT64_C(60000);
	if (reply.has_work_left)
		mu_fail(&err, MU_ENOTREADY, "The controller is still working on the query");
	else
		mu_fail(&err, MU_ELIMIT, "The query has run for %d minutes; ask for less at a time",
			LIMIT_MINUTES);
	mu_reply_set_error(&reply, err.code, err.cause, err.text);
	mu_pb_pack(&reply.base, &body);
	ctl_reply(c, q->call, &q->who, (struct mu_view){body.data, body.len});
	q->call = NULL;
	q->told_msec = now_msec;
}

void ctl_slow_queries_report(struct ctl *c)
{
	pthread_mutex_lock(&lock);
	int64_t now_msec = ctl_mono_msec();

	for (struct ctl_slow_query *q = running; q; q = q->next) {
		int64_t before_nsec = q->cpu_nsec;

		q->cpu_nsec = cpu_nsec(q->cpu_clock);
		bool is_working = before_nsec && q->cpu_nsec > before_nsec;

		if (is_working && q->call && now_msec - q->asked_msec >= HOLD_MSEC)
			report(c, q, now_msec);
	}
	pthread_mutex_unlock(&lock);
}
