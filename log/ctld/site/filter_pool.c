/* log/ctld/site/filter_pool.c: see filter_pool.h. */
#include "log/ctld/site/filter_pool.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>

#include "log/client/filter_program.h"
#include "log/ctld/runtime/post.h"
#include "log/ctld/site/filter_call.h"
#include "log/ctld/site/filter_process.h"
#include "log/ctld/view/workers.h"
#include "log/os/diag.h"
#include "proto/base/alloc.h"
#include "proto/config/conf.h"
#include "proto/schema/pb.h"

enum { WORKERS_MAX = 16, STALLED_MSEC = 250, KEPT_TURN_MSEC = 2000, KEY_BYTES = 32 };

/* A request and its repetitions. It lies in the arena of the first. */
struct call {
	struct call *next;
	struct ctl_req *requests;
	void (*resume)(struct ctl *c, struct ctl_req *req);
	uint8_t key[KEY_BYTES]; /* a hash of the author and the request */
	int64_t queued_msec;
};

/* A user with calls, or whose commands are about to ask again. The first call is running if RUNNING. */
struct user {
	struct user *next;
	uint32_t uid;
	struct call *first, *last;
	bool running;
	int64_t kept_until_msec; /* so long it keeps its turn without calls */
};

struct worker {
	struct filter_process process; /* first, so that its callbacks find the worker */
	struct user *user;	       /* NULL: idle */
	int64_t started_msec;
	uint64_t serial; /* of the call */
	bool fresh;	 /* it has had no call yet */
	bool awaits_jobs;
	uint32_t jobs_from; /* with AWAITS_JOBS: its question */
};

static struct {
	struct ctl *ctl;
	struct worker worker[WORKERS_MAX];
	struct user *users; /* the one whose turn is next comes first */
	struct mu_map calls;
	uint64_t serial;
	size_t unanswered;	   /* requests that have passed the filter, and may still change the jobs */
	struct mu_buf last_script; /* the last version that loaded, for a new process */
} pool;

static int64_t share_of_timeout_msec(unsigned percent)
{
	return mu_conf_MessageTimeout(sch_config(pool.ctl->st)) * 10 * percent;
}

/* Together the two limits end when a command gives up, so that the user learns the cause. */
static int64_t run_limit_msec(void)
{
	return share_of_timeout_msec(90);
}

static int64_t wait_limit_msec(void)
{
	return share_of_timeout_msec(10);
}

/* ---- the queue ---- */

/* The link that points to the user, or the one at the end of the list. */
static struct user **find_user(uint32_t uid)
{
	struct user **link = &pool.users;

	while (*link && (*link)->uid != uid)
		link = &(*link)->next;
	return link;
}

/* Removes the call after BEFORE (NULL: the first), and returns its requests. */
static struct ctl_req *remove_call(struct user *u, struct call *before)
{
	struct call **link = before ? &before->next : &u->first, *call = *link;

	assert(call && call->requests);
	*link = call->next;
	if (u->last == call)
		u->last = before;
	(void)mu_map_del(&pool.calls, call->key, sizeof call->key);
	for (struct ctl_req *req = call->requests; req; req = req->next)
		req->deadline_msec += ctl_mono_msec() - call->queued_msec;
	return call->requests;
}

/* Ends the first call of U, whose next turn then comes after those of all others. May free U. */
static struct ctl_req *end_turn(struct user *u)
{
	struct ctl_req *requests = remove_call(u, NULL);

	assert(*find_user(u->uid) == u && !u->first == !u->last);
	*find_user(u->uid) = u->next;
	u->next = NULL;
	u->running = false;
	if (u->first)
		*find_user(u->uid) = u;
	else
		free(u);
	return requests;
}

static void refuse_all(struct ctl_req *requests, const char *text)
{
	diag_error("%s (request of uid %u)", text, requests->author->uid);
	for (struct ctl_req *req; (req = requests);) {
		requests = req->next;
		atomic_fetch_add(&pool.ctl->n.refused_admit, 1);
		ctl_req_fail(pool.ctl, req, req->maybe_in_log ? MU_EUNKNOWN : MU_EFILTER, text);
	}
}

/* A command that is still there repeats its request at once, and begins its time-out anew. */
static void ask_for_repetition(struct ctl_req *requests)
{
	Mu__Reply reply = MU__REPLY__INIT;

	reply.has_code = reply.has_work_left = reply.has_maybe_accepted = true;
	reply.code = MU_ENOTREADY;
	reply.text = "The job submit filter is busy with earlier requests";
	for (struct ctl_req *req; (req = requests);) {
		requests = req->next;
		reply.maybe_accepted = req->maybe_in_log;
		ctl_req_answer(pool.ctl, req, &reply);
	}
}

/* ---- the workers ---- */

static struct ctl_req *release(struct worker *w)
{
	struct user *u = w->user;

	assert(u && u->running);
	w->user = NULL;
	w->awaits_jobs = false;
	return end_turn(u);
}

static void fail(struct worker *w, const char *text)
{
	filter_process_stop(&w->process);
	if (w->user)
		refuse_all(release(w), text);
}

static void on_lost(struct filter_process *process)
{
	fail((struct worker *)process, "The site's job_submit.lua failed: its process exited or crashed");
}

struct blob_read {
	struct worker *worker;
	uint64_t serial;
	struct mu_hash hash;
	struct mu_buf answer;
};

static void send_blob(struct ctl *c, void *arg)
{
	struct blob_read *read = arg;

	if (read->worker->user && read->worker->serial == read->serial)
		filter_process_send(&read->worker->process,
				    (struct mu_view){read->answer.data, read->answer.len});
	mu_buf_free(&read->answer);
	free(read);
}

/* On a reader thread. */
static void read_blob(struct ctl *c, void *arg)
{
	struct blob_read *read = arg;

	ctl_filter_pack_stored_blob(c, &read->hash, &read->answer);
	ctl_post(c, send_blob, read);
}

static void answer_question(struct worker *w, const Mu__FilterQuestion *question)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf answer = {0};

	/* slurm.jobs must show what earlier calls have accepted. Scripts that do not read it need not wait for commits. */
	w->awaits_jobs = question->has_jobs_from && pool.unanswered;
	if (w->awaits_jobs) {
		w->jobs_from = question->jobs_from;
		return;
	}
	if (ctl_filter_pack_answer(pool.ctl, w->user->first->requests, question, &answer)) {
		filter_process_send(&w->process, (struct mu_view){answer.data, answer.len});
		return;
	}
	struct blob_read *read = mu_malloc(sizeof *read);
	*read = (struct blob_read){.worker = w, .serial = w->serial};
	memcpy(read->hash.b, question->blob.data, MU_HASH_BYTES);
	ctl_read_task(pool.ctl, read_blob, read);
}

static void answer_awaited_jobs(struct ctl *c, void *unused)
{
	Mu__FilterQuestion question = MU__FILTER_QUESTION__INIT;

	question.has_jobs_from = true;
	for (struct worker *w = pool.worker; w < pool.worker + WORKERS_MAX && !c->closing; w++) {
		question.jobs_from = w->jobs_from;
		if (w->awaits_jobs)
			answer_question(w, &question);
	}
}

static bool any_awaits_jobs(void)
{
	for (const struct worker *w = pool.worker; w < pool.worker + WORKERS_MAX; w++)
		if (w->awaits_jobs)
			return true;
	return false;
}

/* The answer is posted, because the caller may be in the middle of a log entry. */
static void on_request_freed(struct ctl *c)
{
	assert(pool.unanswered);
	pool.unanswered--;
	if (!pool.unanswered && !c->closing && any_awaits_jobs())
		ctl_post(c, answer_awaited_jobs, NULL);
}

static void start_calls(void);

static void deliver(struct worker *w, struct mu_view output, bool spent)
{
	void (*resume)(struct ctl *, struct ctl_req *) = w->user->first->resume;
	struct ctl_req *requests = release(w);

	if (spent)
		filter_process_stop(&w->process);
	start_calls();
	for (struct ctl_req *req; (req = requests);) {
		requests = req->next;
		req->next = NULL;
		req->filter_result =
		    (struct mu_view){mu_arena_dup(&req->arena, output.data, output.len), output.len};
		if (!req->on_free)
			pool.unanswered++;
		req->on_free = on_request_freed;
		resume(pool.ctl, req);
	}
}

static void on_received(struct filter_process *process, struct mu_view message)
{
	MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};
	struct worker *w = (struct worker *)process;
	const Mu__FilterOutput *output = (Mu__FilterOutput *)mu_pb_unpack(&mu__filter_output__descriptor,
									  message.data, message.len, &arena);

	if (!output || !w->user) {
		fail(w, "The site's job_submit.lua failed: its process sent a malformed message");
	} else if (output->log) {
		diag(output->log_level > DIAG_ERROR && output->log_level <= DIAG_DEBUG5 ? output->log_level
											: DIAG_ERROR,
		     "%s", output->log);
	} else if (output->loaded_script.len) {
		mu_buf_reset(&pool.last_script);
		mu_buf_add(&pool.last_script, output->loaded_script.data, output->loaded_script.len);
	} else if (output->question) {
		answer_question(w, output->question);
	} else if (output->result) {
		deliver(w, message, output->result->spent);
	}
}

static bool may_start_call(void)
{
	int64_t allowed = mu_conf_SlurmctldParameters_job_submit_processes(sch_config(pool.ctl->st));
	int64_t running = 0;
	int64_t now = ctl_mono_msec();

	for (const struct worker *w = pool.worker; w < pool.worker + WORKERS_MAX; w++) {
		if (!w->user)
			continue;
		if (w->awaits_jobs || now - w->started_msec < STALLED_MSEC)
			return false;
		running++;
	}
	return !allowed || running < allowed;
}

/* An idle worker, else one that can be started; NULL if all are taken. */
static struct worker *available_worker(void)
{
	struct worker *idle = NULL, *unused = NULL;
	const char *program = filter_program_name(sch_config(pool.ctl->st));

	for (struct worker *w = pool.worker; w < pool.worker + WORKERS_MAX; w++) {
		if (!w->user && w->process.running && strcmp(w->process.program, program) != 0)
			filter_process_stop(&w->process);
		if (!idle && !w->user && w->process.running)
			idle = w;
		if (!unused && filter_process_is_free(&w->process))
			unused = w;
	}
	return idle ? idle : unused;
}

static void start_call(struct worker *w, struct user *u)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf call = {0};
	struct mu_err err = {0};

	assert(!w->user && !u->running && u->first); /* one call for each worker, and for each user */
	if (!w->process.running) {
		*w = (struct worker){.process = {.received = on_received, .lost = on_lost}, .fresh = true};
		if (filter_process_start(pool.ctl, &w->process, &err)) {
			if (err.code == MU_EBUSY) /* Housekeeping tries again. */
				return;
			(void)mu_wrap(&err, "The job submit filter cannot run on controller %s",
				      pool.ctl->opt.name);
			refuse_all(end_turn(u), err.text);
			return;
		}
	}
	ctl_filter_pack_call(pool.ctl, u->first->requests,
			     (struct mu_view){pool.last_script.data, w->fresh ? pool.last_script.len : 0},
			     &call);
	u->running = true;
	w->user = u;
	w->fresh = false;
	w->serial = ++pool.serial;
	w->started_msec = ctl_mono_msec();
	filter_process_send(&w->process, (struct mu_view){call.data, call.len});
}

/* One at most: the next must wait until this one ends or stalls. */
static void start_calls(void)
{
	struct user *u = pool.users;

	while (u && (u->running || !u->first))
		u = u->next;
	if (!u || pool.ctl->closing || !may_start_call())
		return;
	struct worker *w = available_worker();
	if (w)
		start_call(w, u);
}

/* ---- the interface ---- */

/* A repetition has the same ID and bytes, but the scripts are large and the rest names them by their hashes. */
static void make_key(const struct ctl_req *req, uint8_t ret[KEY_BYTES])
{
	MU_CLEANUP(mu_buf_free) struct mu_buf bytes = {0};
	Mu__Request request = *req->request;
	Mu__SubmitAsk ask;
	struct mu_hash hash;

	if (request.ask_case == MU__REQUEST__ASK_SUBMIT) {
		ask = *request.submit;
		request.submit = &ask;
		for (size_t i = 0; i < ask.n_blob; i++)
			mu_buf_add(&bytes, req->hashed[i].whole.b, MU_HASH_BYTES);
		ask.n_blob = 0;
	}
	mu_buf_printf(&bytes, "%u %u ", req->author->uid, req->author->gid);
	mu_pb_pack(&request.base, &bytes);
	mu_hash_bytes(bytes.data, bytes.len, &hash);
	memcpy(ret, hash.b, KEY_BYTES);
}

void ctl_filter_pool_add(struct ctl *c, struct ctl_req *req,
			 void (*resume)(struct ctl *c, struct ctl_req *req))
{
	struct call *call = mu_arena_alloc(&req->arena, sizeof *call);

	pool.ctl = c;
	call->resume = resume;
	make_key(req, call->key);
	struct call *earlier = mu_map_get(&pool.calls, call->key, sizeof call->key);
	if (earlier) {
		req->next = earlier->requests->next;
		earlier->requests->next = req;
		return;
	}
	req->next = NULL;
	call->requests = req;
	call->queued_msec = ctl_mono_msec();
	(void)mu_map_put(&pool.calls, call->key, sizeof call->key, call);
	struct user **link = find_user(req->author->uid);
	if (!*link)
		*link = mu_calloc(1, sizeof **link);
	struct user *u = *link;
	u->uid = req->author->uid;
	*(u->last ? &u->last->next : &u->first) = call;
	u->last = call;
	start_calls();
}

static void expire_waiting(int64_t now_msec)
{
	int64_t before_msec = now_msec - wait_limit_msec();

	for (struct user **link = &pool.users, *u; (u = *link);) {
		struct call *running = u->running ? u->first : NULL;

		for (const struct call *call;
		     (call = running ? running->next : u->first) && call->queued_msec < before_msec;) {
			ask_for_repetition(remove_call(u, running));
			u->kept_until_msec = now_msec + KEPT_TURN_MSEC;
		}
		if (u->first || now_msec < u->kept_until_msec) {
			link = &u->next;
		} else {
			*link = u->next;
			free(u);
		}
	}
}

void ctl_filter_pool_housekeeping(struct ctl *c)
{
	int64_t now = ctl_mono_msec();
	char text[128];

	if (!pool.ctl)
		return;
	for (struct worker *w = pool.worker; w < pool.worker + WORKERS_MAX; w++) {
		if (w->user && now - w->started_msec > run_limit_msec()) {
			(void)snprintf(
			    text, sizeof text,
			    "The site's job_submit.lua failed: it did not finish within %g seconds",
			    (double)run_limit_msec() / 1000);
			fail(w, text);
		}
		(void)filter_process_is_free(&w->process);
	}
	if (pool.users)
		expire_waiting(now);
	start_calls();
}

void ctl_filter_pool_stop(void)
{
	for (struct worker *w = pool.worker; w < pool.worker + WORKERS_MAX; w++)
		filter_process_stop(&w->process);
}
