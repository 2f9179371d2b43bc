/* log/ctld/view/workers.c: see workers.h. */
#include "log/ctld/view/workers.h"

#include <stdlib.h>
#include <sys/resource.h>
#include <unistd.h>

#include "log/ctld/runtime/line.h"
#include "log/ctld/runtime/post.h"
#include "log/ctld/runtime/req.h"
#include "log/ctld/view/slow_query.h"
#include "proto/base/alloc.h"
#include "proto/value/states.h"

enum {
	TASK_THREADS = 3, /* a backup and retention may each hold one for long */
	READER_NICE = 5,
	CHECK_CLIENT_MSEC = 20, /* after this wait it is worth a system call to see if the client has left */
	RETRY_MSEC = 200,
	TIMER_MSEC = 100,
};

struct task {
	struct ctl_turn turn; /* first */
	ctl_fn fn;
	void *arg;
};

struct ctl_workers {
	struct ctl *ctl;
	pthread_t threads[CTL_READERS + TASK_THREADS + 1];
	unsigned thread_count;
	pthread_mutex_t lock;
	pthread_cond_t query_added, task_added, stopped;
	struct ctl_line queries;
	struct ctl_turn *tasks, **tasks_tail;
	_Atomic unsigned task_count;
	bool stop;
};

static struct task *task_new(ctl_fn fn, void *arg)
{
	struct task *t = mu_malloc(sizeof *t);

	*t = (struct task){.fn = fn, .arg = arg};
	return t;
}

/* --test-only, which the core thread has to answer. */
static bool belongs_to_core(const struct ctl_req *req)
{
	return req->request->ask_case == MU__REQUEST__ASK_SUBMIT;
}

static void refuse(struct ctl *c, void *req)
{
	ctl_req_busy(c, req, RETRY_MSEC, "The controller is busy with other queries; try again");
}

static void refuse_all(struct ctl *c, struct ctl_turn *list)
{
	while (list) {
		struct task *t = (struct task *)list;

		list = list->next;
		if (belongs_to_core(t->arg))
			ctl_post(c, refuse, t->arg);
		else
			refuse(c, t->arg);
		free(t);
	}
}

void ctl_read_task(struct ctl *c, ctl_fn fn, void *arg)
{
	struct ctl_workers *w = c->workers;
	struct task *t = task_new(fn, arg);

	pthread_mutex_lock(&w->lock);
	*w->tasks_tail = &t->turn;
	w->tasks_tail = &t->turn.next;
	w->task_count++;
	pthread_cond_signal(&w->task_added);
	pthread_mutex_unlock(&w->lock);
}

bool ctl_read_full(const struct ctl *c)
{
	return c->workers->task_count > CTL_READ_QUEUE;
}

/* Only a pending job has an expected start. Except in a follower, queries come from the core thread. */
static bool may_simulate(const struct ctl *c, const Mu__Query *query)
{
	enum { JOBS_CHECKED_MAX = 32 };
	bool lists_pending = !query->n_state;

	for (size_t i = 0; i < query->n_state; i++)
		if (query->state[i] == JOB_PENDING)
			lists_pending = true;
	if (!query->with_starts || !lists_pending)
		return false;
	if (c->follow || !query->n_job || query->n_job > JOBS_CHECKED_MAX)
		return true;
	for (size_t i = 0; i < query->n_job; i++) {
		const Mu__JobRow *job = sch_job(c->st, query->job[i]);

		if (job && job->state == JOB_PENDING && job->priority)
			return true;
	}
	return false;
}

void ctl_read_query(struct ctl *c, ctl_fn fn, struct ctl_req *req)
{
	struct ctl_workers *w = c->workers;

	if (req->author->node) {
		ctl_read_task(c, fn, req);
		return;
	}
	struct task *t = task_new(fn, req);
	t->turn.takes_long = belongs_to_core(req) ||
			     (req->request->ask_case == MU__REQUEST__ASK_QUERY &&
			      (ctl_query_long(req->request->query) || may_simulate(c, req->request->query)));
	t->turn.uid = req->author->uid;
	t->turn.added_msec = ctl_mono_msec();
	pthread_mutex_lock(&w->lock);
	bool added = !w->stop && ctl_line_add(&w->queries, &t->turn);
	pthread_cond_signal(&w->query_added);
	pthread_mutex_unlock(&w->lock);
	if (!added)
		refuse_all(c, &t->turn);
}

static void expire(struct ctl_workers *w, int64_t now_msec)
{
	pthread_mutex_lock(&w->lock);
	struct ctl_turn *expired = ctl_line_expire(&w->queries, now_msec);
	pthread_mutex_unlock(&w->lock);
	refuse_all(w->ctl, expired);
}

/* Replies for the readers, which may all be busy. */
static void *run_timer(void *arg)
{
	struct ctl_workers *w = arg;

	for (bool stop = false; !stop;) {
		int64_t until_msec = ctl_mono_msec() + TIMER_MSEC;
		struct timespec until = {until_msec / 1000, until_msec % 1000 * 1000000};

		expire(w, ctl_mono_msec());
		ctl_slow_queries_report(w->ctl);
		pthread_mutex_lock(&w->lock);
		if (!w->stop)
			(void)pthread_cond_clockwait(&w->stopped, &w->lock, CLOCK_MONOTONIC, &until);
		stop = w->stop;
		pthread_mutex_unlock(&w->lock);
	}
	return NULL;
}

static void run_query(struct ctl *c, const struct task *t)
{
	struct ctl_req *req = t->arg;

	req->seal_in_place = true; /* A large reply would hold up those to agents on the sealing threads. */
	if (req->call && !belongs_to_core(req) && ctl_mono_msec() - t->turn.added_msec >= CHECK_CLIENT_MSEC &&
	    wire_call_abandoned(req->call)) {
		atomic_fetch_add(&c->n.abandoned, 1);
		ctl_req_fail(c, req, MU_ETIMEOUT, NULL);
		return;
	}
	t->fn(c, req);
}

static void *serve_queries(void *arg)
{
	struct ctl_workers *w = arg;

	(void)setpriority(PRIO_PROCESS, (id_t)gettid(), getpriority(PRIO_PROCESS, 0) + READER_NICE);
	pthread_mutex_lock(&w->lock);
	while (!w->stop) {
		struct task *t = (struct task *)ctl_line_next(&w->queries);

		if (!t) {
			pthread_cond_wait(&w->query_added, &w->lock);
			continue;
		}
		pthread_mutex_unlock(&w->lock);
		int64_t began = ctl_mono_usec();
		run_query(w->ctl, t);
		pthread_mutex_lock(&w->lock);
		ctl_line_done(&w->queries, &t->turn, (uint64_t)(ctl_mono_usec() - began));
		if (t->turn.takes_long && w->queries.waiting)
			pthread_cond_signal(&w->query_added);
		free(t);
	}
	pthread_mutex_unlock(&w->lock);
	return NULL;
}

static void *serve_tasks(void *arg)
{
	struct ctl_workers *w = arg;

	pthread_mutex_lock(&w->lock);
	while (w->tasks || !w->stop) {
		struct task *t = (struct task *)w->tasks;

		if (!t) {
			pthread_cond_wait(&w->task_added, &w->lock);
			continue;
		}
		w->tasks = t->turn.next;
		if (!w->tasks)
			w->tasks_tail = &w->tasks;
		w->task_count--;
		pthread_mutex_unlock(&w->lock);
		t->fn(w->ctl, t->arg);
		free(t);
		pthread_mutex_lock(&w->lock);
	}
	pthread_mutex_unlock(&w->lock);
	return NULL;
}

int ctl_workers_start(struct ctl *c, struct mu_err *err)
{
	struct ctl_workers *w = calloc(1, sizeof *w);

	if (!w)
		return mu_fail(err, MU_ENOMEM, "Out of memory starting the query threads.");
	w->ctl = c;
	w->tasks_tail = &w->tasks;
	pthread_mutex_init(&w->lock, NULL);
	pthread_cond_init(&w->query_added, NULL);
	pthread_cond_init(&w->task_added, NULL);
	pthread_cond_init(&w->stopped, NULL);
	c->workers = w;
	for (; w->thread_count < CTL_READERS + TASK_THREADS; w->thread_count++) {
		bool reader = w->thread_count < CTL_READERS;

		if (pthread_create(&w->threads[w->thread_count], NULL, reader ? serve_queries : serve_tasks,
				   w))
			return mu_fail(err, MU_EINTERNAL, "Cannot start a query thread.");
		(void)pthread_setname_np(w->threads[w->thread_count], reader ? "query" : "task");
	}
	if (pthread_create(&w->threads[w->thread_count], NULL, run_timer, w))
		return mu_fail(err, MU_EINTERNAL, "Cannot start a query thread.");
	(void)pthread_setname_np(w->threads[w->thread_count++], "query-timer");
	return 0;
}

void ctl_workers_stop(struct ctl *c)
{
	struct ctl_workers *w = c->workers;

	if (!w)
		return;
	pthread_mutex_lock(&w->lock);
	w->stop = true;
	pthread_cond_broadcast(&w->query_added);
	pthread_cond_broadcast(&w->task_added);
	pthread_cond_signal(&w->stopped);
	pthread_mutex_unlock(&w->lock);
	for (unsigned i = 0; i < w->thread_count; i++)
		pthread_join(w->threads[i], NULL);
	expire(w, INT64_MAX);
	pthread_mutex_destroy(&w->lock);
	pthread_cond_destroy(&w->query_added);
	pthread_cond_destroy(&w->task_added);
	pthread_cond_destroy(&w->stopped);
	free(w);
	c->workers = NULL;
}
