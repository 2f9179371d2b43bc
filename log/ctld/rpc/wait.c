/* log/ctld/rpc/wait.c: see wait.h. */
#include "log/ctld/rpc/wait.h"

#include <stdlib.h>
#include <sys/param.h>
#include <sys/queue.h>

#include "log/ctld/runtime/post.h"
#include "log/ctld/runtime/req.h"
#include "log/ctld/runtime/revocations.h"
#include "log/ctld/view/read.h"
#include "log/ctld/watch/progress.h"
#include "log/net/stream_secure.h"
#include "proto/base/alloc.h"
#include "proto/config/conf.h"
#include "proto/config/keys.h"
#include "proto/value/errand.h"
#include "proto/value/export_mask.h"
#include "proto/value/states.h"
#include "query/read/redact.h"

enum {
	UNKNOWN_MSEC = 2000,
	SLICE = 256, /* waits that one call checks */
	WOKEN_PER_JOB =
	    16, /* further waits for one job have their usual turn, so that they delay no other job's */
	JOB_BYTES = 4,
};

struct queue {
	TAILQ_HEAD(, wait) head;
	size_t count;
};

struct wait {
	TAILQ_ENTRY(wait) link;
	struct queue *queue;
	uint8_t key[JOB_BYTES + 8]; /* job, serial */
	struct ctl_req *req;	    /* without its arena: it points to the next three */
	Mu__Request request;
	Mu__WaitAsk ask;
	Mu__Author author;
	bool has_admin_level;
	int64_t deadline_msec;
	int64_t
	    unknown_msec; /* until then an ID that was not given out here yet may still come from the leader */
};

static struct {
	struct queue
	    soon; /* the job has changed, or this controller lacks entries that the command must see */
	struct queue later; /* all others */
	struct mu_map by_job;
	uint64_t serial;
} waits = {.soon.head = TAILQ_HEAD_INITIALIZER(waits.soon.head),
	   .later.head = TAILQ_HEAD_INITIALIZER(waits.later.head)};

/* The row that answers for a job; for an array one that has not ended, as long as there is one. */
static const Mu__JobRow *waited_for(struct ctl *c, const Mu__WaitAsk *ask)
{
	if (ask->has_task)
		return sch_task(c->st, ask->job, ask->task);
	/* A key is for one job: the task that has the array's ID. */
	const Mu__JobRow *job = ask->want_key ? NULL : sch_array_job(c->st, ask->job);

	return job ? job : sch_job(c->st, ask->job);
}

/* The same for a look at its state and owner, whose cost must not grow with the job's nodes. */
static const Mu__JobRow *summary_of(struct ctl *c, const Mu__WaitAsk *ask)
{
	struct sch_array_counts array;

	if (ask->has_task || sch_array_counts(c->st, ask->job, &array))
		return waited_for(c, ask);
	return sch_job_summary(c->st, ask->job);
}

static bool wait_over(struct ctl *c, const struct wait *w)
{
	const Mu__WaitAsk *ask = w->req->request->wait;
	bool start = ask->until == 2 || ask->until == MU_WAIT_READY;
	struct sch_array_counts array;

	if (ask->until == 3 && ask->state == JOB_PENDING &&
	    (sch_job_id_is_past(c->st, ask->job) || sch_job_summary(c->st, ask->job)))
		return true; /* Every job has been. */
	if (!ask->has_task &&
	    sch_array_counts(c->st, ask->job,
			     &array)) /* Asked often: its rows are looked at only for the answer. */
		return !(array.waiting + array.active) || (start && array.waiting < array.tasks) ||
		       (ask->until == 3 && ask->state == JOB_RUNNING && array.active);
	const Mu__JobRow *job = summary_of(c, ask);
	if (!job)
		return sch_job_id_is_past(c->st, ask->job) || ctl_mono_msec() >= w->unknown_msec;
	if (mu_job_state_ended(job->state))
		return true;
	if (ask->until == 3)
		return job->state == ask->state;
	return (ask->until == 2 && job->state != JOB_PENDING) ||
	       (ask->until == MU_WAIT_READY && job->state != JOB_PENDING &&
		!mu_job_configures(job->state, job->errands));
}

/* Whether JOB, which may be NULL, could be older than what the caller knows. A job's own srun would fail on hearing
 * that the job does not exist or has not started, or on hearing about an earlier run. */
static bool may_be_outdated(const struct ctl *c, const struct ctl_req *req, const Mu__JobRow *job)
{
	const Mu__WaitAsk *ask = req->request->wait;

	if (req->pos)
		return sch_pos(c->st) < req->pos;
	if (!job || (job->start_usec - job->start_moved_usec) / 1000000 < ask->start_sec)
		return true;
	return job->state == JOB_PENDING && !ask->wait_msec;
}

/* A job that an earlier release admitted has its values of --export. */
static Mu__JobSpec *masked_spec(const Mu__JobSpec *spec, struct mu_arena *arena)
{
	Mu__JobSpec *copy = mu_arena_dup(arena, spec, sizeof *spec);

	if (spec->n_argv)
		copy->argv = mu_arena_dup(arena, spec->argv, spec->n_argv * sizeof *spec->argv);
	mu_export_mask_message(&copy->base, arena);
	return copy;
}

static void answer(struct ctl *c, const struct wait *w)
{
	struct ctl_req *req = w->req;
	const Mu__WaitAsk *ask = req->request->wait;
	const Mu__JobRow *job = waited_for(c, ask);
	Mu__Reply reply = MU__REPLY__INIT;
	Mu__JobRow copy;
	uint8_t operator_key[STREAM_KEY];
	struct mu_err err = {0};

	if (req->who.credential == MU_CREDENTIAL_TOKEN && ctl_revocations_check(&req->who, &err)) {
		ctl_req_fail(c, req, err.code, err.text);
		return;
	}
	if (atomic_load(&c->removed) || may_be_outdated(c, req, job)) {
		ctl_req_fail(c, req, MU_ENOTREADY, NULL);
		return;
	}
	if (job && !w->has_admin_level && job->uid != req->author->uid) {
		ctl_req_fail(c, req, MU_EPERM, NULL);
		return;
	}
	reply.has_code = 1;
	reply.code = job ? 0 : MU_EJOBID;
	if (job) {
		copy = *job;
		/* The key of a service gives those of all its replicas, also under a later owner. */
		copy.has_job_key =
		    copy.has_job_key && ask->want_key && job->uid == req->author->uid && !job->service;
		if (ask->want_key && !copy.has_job_key && job->job_key.len == STREAM_KEY) {
			stream_operator_key(job->job_key.data, operator_key);
			reply.has_operator_key = true;
			reply.operator_key = (ProtobufCBinaryData){sizeof operator_key, operator_key};
		}
		if (!w->has_admin_level && mu_conf_PrivateData_jobs(sch_config(c->st)))
			query_redact_job(&copy);
		if (job->spec)
			copy.spec = masked_spec(job->spec, &req->arena);
		reply.answer_case = MU__REPLY__ANSWER_JOB_ROW;
		reply.job_row = &copy;
		reply.setting = mu_conf_step_settings(sch_config(c->st), &req->arena, &reply.n_setting);
		/* Without this, a command of 0.7.0 falls back to clear text if the agent offers no encryption. */
		reply.has_refuses_clear_text = reply.refuses_clear_text = true;
	}
	reply.has_pos = 1;
	reply.pos = sch_pos(c->st);
	ctl_req_answer(c, req, &reply);
}

static void enqueue(struct wait *w, struct queue *queue)
{
	TAILQ_INSERT_TAIL(&queue->head, w, link);
	queue->count++;
	w->queue = queue;
}

static void dequeue(struct wait *w)
{
	TAILQ_REMOVE(&w->queue->head, w, link);
	w->queue->count--;
}

/* Answers and frees W, which is in no queue, or puts it at the end of one. */
static void check(struct ctl *c, struct wait *w)
{
	int64_t now = ctl_mono_msec();
	/* The command asks again, and then another controller. */
	bool stale = now >= w->unknown_msec && ctl_sends_agents_away();
	bool behind = sch_pos(c->st) < w->req->pos;
	bool due = behind ? now >= w->unknown_msec : now >= w->deadline_msec || wait_over(c, w);
	bool goes_on = !stale && !due && !atomic_load(&c->removed);

	if (goes_on && !w->req->quota.may_not_wait) {
		enqueue(w, behind ? &waits.soon : &waits.later);
		return;
	}
	(void)mu_map_del(&waits.by_job, w->key, sizeof w->key);
	if (goes_on)
		ctl_req_over_quota(c, w->req, CTL_QUOTA_WAITS, w->req->quota.owner);
	else
		answer(c, w);
	free(w);
}

static void check_slice(struct ctl *c, struct queue *queue)
{
	for (size_t left = MIN(queue->count, SLICE); left > 0; left--) {
		struct wait *w = TAILQ_FIRST(&queue->head);

		dequeue(w);
		check(c, w);
	}
}

/* Moves what a wait needs of REQ to W, and frees the rest. Memory from the core thread is also what heap.c can return to
 * the system. */
static void take_request(struct wait *w, struct ctl_req *req)
{
	w->ask = *req->request->wait;
	mu__request__init(&w->request);
	w->request.ask_case = MU__REQUEST__ASK_WAIT;
	w->request.wait = &w->ask;
	mu__author__init(&w->author);
	w->author.uid = req->author->uid;
	w->author.operator_ = req->author->operator_;
	w->req = ctl_req_move(req);
	w->req->request = &w->request;
	w->req->author = &w->author;
}

static void park(struct ctl *c, struct ctl_req *req)
{
	const Mu__JobRow *job = summary_of(c, req->request->wait);

	if (!sch_founded(c->st)) {
		ctl_req_fail(c, req, MU_ENOTREADY, NULL);
		return;
	}
	if (job && !sch_is_operator(c->st, req->author) && job->uid != req->author->uid) {
		ctl_req_fail(c, req, MU_EPERM, NULL);
		return;
	}
	struct wait *w = mu_calloc(1, sizeof *w);
	w->has_admin_level = sch_is_operator(c->st, req->author);
	take_request(w, req);
	w->unknown_msec = ctl_mono_msec() + UNKNOWN_MSEC;
	w->deadline_msec = ctl_mono_msec() + MIN(w->ask.wait_msec, CTL_POLL_MSEC_MAX);
	mu_put_be32(w->key, w->ask.job);
	mu_put_be64(w->key + JOB_BYTES, waits.serial++);
	mu_map_put(&waits.by_job, w->key, sizeof w->key, w);
	check(c, w);
}

void ctl_wait_add(struct ctl *c, struct ctl_req *req)
{
	ctl_read_position(c, req, park);
}

static void wake_job(const uint8_t job[JOB_BYTES])
{
	const uint8_t *key = job;
	size_t len = JOB_BYTES;

	for (unsigned i = 0; i < WOKEN_PER_JOB; i++) {
		struct wait *w = mu_map_seek(&waits.by_job, key, len, 1, &key, &len);

		if (!w || mu_get_be32(key) != mu_get_be32(job))
			return;
		if (w->queue == &waits.later) {
			dequeue(w);
			enqueue(w, &waits.soon);
		}
	}
}

void ctl_wait_changes(const struct sch_changes *changes)
{
	for (size_t i = 0; waits.by_job.count && i < changes->count; i++) {
		const struct sch_key *key = &changes->v[i].key;

		if (key->kind == SCH_ROW_JOB && key->len == JOB_BYTES)
			wake_job(key->bytes);
	}
}

void ctl_wait_wake(struct ctl *c)
{
	check_slice(c, &waits.soon);
}

void ctl_wait_housekeeping(struct ctl *c)
{
	check_slice(c, &waits.later);
}
