/* log/ctld/rpc/request.c: what becomes of a request on the core thread: admitted here by the leader, forwarded to it, or kept until there is
 * one. A request is repeated after a change of leader: its id makes that harmless (the first answer comes back). */
#include "log/ctld/runtime/ctld.h"

#include <stdlib.h>
#include <string.h>
#include <sys/random.h>

#include "log/client/agent_check.h"
#include "log/ctld/commit/propose.h"
#include "log/ctld/commit/split.h"
#include "log/ctld/commit/unfinished.h"
#include "log/ctld/policy/upgrade.h"
#include "log/ctld/rpc/asked.h"
#include "log/ctld/rpc/blobs.h"
#include "log/ctld/rpc/crontab.h"
#include "log/ctld/rpc/job_owner.h"
#include "log/ctld/rpc/enroll.h"
#include "log/ctld/rpc/gauges.h"
#include "log/ctld/rpc/gpu_use.h"
#include "log/ctld/rpc/join.h"
#include "log/ctld/rpc/join_tokens.h"
#include "log/ctld/rpc/log_quota.h"
#include "log/ctld/rpc/member.h"
#include "log/ctld/rpc/node_identity.h"
#include "log/ctld/rpc/output.h"
#include "log/ctld/rpc/poll.h"
#include "log/ctld/rpc/request.h"
#include "log/ctld/rpc/resolve.h"
#include "log/ctld/rpc/token.h"
#include "log/ctld/rpc/wait.h"
#include "log/ctld/runtime/denied.h"
#include "log/ctld/runtime/generation.h"
#include "log/ctld/runtime/post.h"
#include "log/ctld/runtime/quorum.h"
#include "log/ctld/runtime/req.h"
#include "log/ctld/runtime/tokens.h"
#include "log/ctld/site/filter.h"
#include "log/ctld/site/removed_users.h"
#include "log/ctld/site/triggers.h"
#include "log/ctld/site/user_names.h"
#include "log/ctld/view/test_only.h"
#include "log/ctld/view/workers.h"
#include "log/ctld/watch/progress.h"
#include "log/os/diag.h"
#include "proto/base/alloc.h"
#include "proto/base/hash.h"
#include "proto/config/conf.h"
#include "proto/config/conf_fields.h"
#include "proto/config/conf_fold.h"
#include "proto/config/new_settings.h"
#include "proto/config/keys.h"
#include "proto/schema/event_type.h"
#include "proto/schema/pb.h"
#include "proto/schema/pieces.h"
#include "proto/schema/reply.h"
#include "proto/schema/version.h"
#include "proto/value/export_mask.h"
#include "sched/job_refusals.h"
#include "sched/config_source.h"
#include "sched/outcome.h"

static void wait_for_leader(struct ctl *c, struct ctl_req *req)
{
	req->next = NULL;
	*c->waiting_tail = req;
	c->waiting_tail = &req->next;
}

/* This controller keeps REQ no longer. A command repeats it until its own time is over. */
static void return_to_sender(struct ctl *c, struct ctl_req *req, int code, const char *text)
{
	Mu__Reply reply = MU__REPLY__INIT;

	reply.has_code = reply.has_maybe_accepted = 1;
	reply.code = code;
	reply.maybe_accepted = req->maybe_in_log;
	reply.text = (char *)text;
	ctl_req_answer(c, req, &reply);
}

/* Keeps no command's request while the quorum is lost: it could be accepted after the command has given up.
 * On MU_ENOTREADY commands of every version try the other controllers until their time is over. */
static bool refuse_without_quorum(struct ctl *c, struct ctl_req *req)
{
	Mu__Quorum quorum;

	if (!req->call || req->author->node || !ctl_quorum_lost(c, &quorum))
		return false;
	return_to_sender(c, req, MU_ENOTREADY,
			 mu_arena_printf(&req->arena, "no quorum: %u of %u voting controllers reachable, %u needed",
					 quorum.reachable, quorum.voters, quorum.voters / 2 + 1));
	return true;
}

void ctl_req_retry_waiting(struct ctl *c)
{
	struct ctl_req *list = c->waiting;
	int64_t now = ctl_mono_msec();

	c->waiting = NULL;
	c->waiting_tail = &c->waiting;
	while (list) {
		struct ctl_req *req = list;

		list = req->next;
		if (now < req->deadline_msec)
			ctl_req_dispatch(c, req);
		else if (req->maybe_in_log)
			return_to_sender(c, req, MU_EUNKNOWN, NULL);
		else
			return_to_sender(c, req, MU_ECONNECT,
					 "Unable to contact slurm controller (connect failure): no leader is elected");
	}
}

/* ---- forwarding ---- */
struct forward {
	struct ctl *ctl;
	struct ctl_req *req;
};

static void on_forwarded(void *arg, int code, struct mu_view bytes)
{
	struct forward *f = arg;
	struct ctl *c = f->ctl;
	struct ctl_req *req = f->req;
	struct mu_arena arena = {0};
	Mu__Reply *reply = NULL;

	free(f);
	if (!code)
		reply = (Mu__Reply *)mu_pb_unpack(&mu__reply__descriptor, bytes.data, bytes.len, &arena);
	if (!reply || reply->code == MU_ENOTLEADER) {
		req->maybe_in_log = true; /* the leader may have proposed it before it fell */
		wait_for_leader(c, req);
	} else if (req->maybe_in_log && (reply->code == MU_ECONNECT || reply->code == MU_EBUSY || reply->code == MU_EDISKFULL)) {
		return_to_sender(c, req, MU_EUNKNOWN, NULL); /* That refuses the repetition only. */
	} else {
		ctl_req_answer_bytes(c, req, bytes);
		ctl_req_free(c, req);
	}
	mu_arena_free(&arena);
}

static void forward(struct ctl *c, struct ctl_req *req)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf bytes = {0};
	Mu__Forward message = MU__FORWARD__INIT;
	struct forward *f;

	if (req->peer) { /* forwarded to us by mistake: its sender looks again */
		ctl_req_fail(c, req, MU_ENOTLEADER, NULL);
		return;
	}
	f = mu_calloc(1, sizeof *f);
	f->ctl = c;
	f->req = req;
	message.author = req->author;
	message.has_request = 1;
	message.request.data = (uint8_t *)req->raw.data;
	message.request.len = req->raw.len;
	mu_pb_pack(&message.base, &bytes);
	if (log_replica_call(c->replica, c->leader, CTL_PEER_REQUEST, (struct mu_view){bytes.data, bytes.len}, 4000, on_forwarded, f)) {
		free(f);
		wait_for_leader(c, req);
	}
}

/* What another controller forwarded, out of BYTES. */
static void unpack_forwarded(struct ctl_req *req, struct mu_view bytes)
{
	Mu__Forward *message = (Mu__Forward *)mu_pb_unpack(&mu__forward__descriptor, bytes.data, bytes.len, &req->arena);

	if (message && message->author) {
		req->author = message->author;
		req->raw = (struct mu_view){message->request.data, message->request.len}; /* in the arena already */
		req->request = (Mu__Request *)mu_pb_unpack(&mu__request__descriptor, req->raw.data, req->raw.len, &req->arena);
	}
	if (req->request)
		ctl_req_hash(req);
}

static void dispatch_forwarded(struct ctl *c, void *arg)
{
	struct ctl_req *req = arg;

	if (!req->request)
		ctl_req_fail(c, req, MU_EPROTO, "A controller forwarded a malformed request.");
	else
		ctl_req_dispatch(c, req);
}

static void unpack_large(struct ctl *c, void *arg)
{
	struct ctl_req *req = arg;

	unpack_forwarded(req, req->raw);
	ctl_post(c, dispatch_forwarded, req);
}

void ctl_req_from_peer(struct ctl *c, struct mu_view bytes, struct log_reply_to *reply)
{
	struct ctl_req *req = ctl_req_new();

	atomic_fetch_add(&c->requests, 1);
	req->peer = reply;
	req->deadline_msec = ctl_mono_msec() + 3000;
	if (bytes.len > CTL_BLOB_INLINE * 2) {
		req->raw = (struct mu_view){mu_arena_dup(&req->arena, bytes.data, bytes.len), bytes.len};
		ctl_read_task(c, unpack_large, req);
		return;
	}
	unpack_forwarded(req, bytes);
	dispatch_forwarded(c, req);
}

/* ---- events of a request ---- */
enum { ID_BYTES = 24 };

static bool id_of(const struct ctl_req *req, uint8_t id[ID_BYTES])
{
	const Mu__RequestId *r = req->request->id;

	if (!r || r->nonce.len != 16)
		return false;
	mu_put_be64(id, (uint64_t)r->birth_usec);
	memcpy(id + 8, r->nonce.data, 16);
	return true;
}

/* A client that asked again while its first request is on the way: admission must not judge the copy by a State that does not know
 * what the first will do. */
static bool copy_is_flying(const struct ctl *c, const struct ctl_req *req)
{
	uint8_t id[ID_BYTES];

	return id_of(req, id) && mu_map_get(&c->flying, id, sizeof id);
}

void ctl_req_landed(struct ctl *c, struct ctl_req *req)
{
	uint8_t id[ID_BYTES];

	if (req->flying && id_of(req, id))
		mu_map_del(&c->flying, id, sizeof id);
	req->flying = false;
}

static void propose_or_wait(struct ctl *c, struct ctl_req *req, const Mu__Event *event)
{
	uint8_t id[ID_BYTES];

	if (!req->flying && id_of(req, id)) {
		mu_map_put(&c->flying, id, sizeof id, req);
		req->flying = true;
	}
	req->parts_left++;
	ctl_propose_event(c, event, req);
}

static void refuse(struct ctl *c, struct ctl_req *req, int code, const struct mu_err *err)
{
	Mu__Reply reply = MU__REPLY__INIT;

	atomic_fetch_add(&c->n.refused_admit, 1);
	mu_reply_set_error(&reply, code, err->cause, err->text);
	reply.has_log_usec = !req->maybe_in_log && sch_request_is_mistimed(c->st, req->request->id);
	reply.log_usec = sch_now_usec(c->st);
	ctl_req_answer(c, req, &reply);
}

/* An act without the right to it is refused by way of the log. Its id there is ours: under one that the asker
 * has used before it would pass for done. */
static void refuse_act(struct ctl *c, struct ctl_req *req, const Mu__Event *event, int code,
		       const struct mu_err *err)
{
	Mu__RequestId id = MU__REQUEST_ID__INIT;
	Mu__Event kept = *event;
	bool in_log = code == (int)mu_event_type(event->kind_case).denial;
	uint8_t nonce[16];

	if (code == MU_EPERM && !in_log)
		ctl_asked(c, req, true);
	if (!in_log || c->disk_low || !ctl_denied_keep(event, code, ctl_mono_msec())) {
		refuse(c, req, code, err);
		return;
	}
	if (getrandom(nonce, sizeof nonce, 0) != sizeof nonce)
		diag_fatal("Cannot get random bytes from the kernel.");
	id.has_birth_usec = id.has_nonce = 1;
	id.birth_usec = sch_now_usec(c->st);
	id.nonce = (ProtobufCBinaryData){sizeof nonce, nonce};
	kept.request = &id;
	atomic_fetch_add(&c->n.refused_admit, 1);
	propose_or_wait(c, req, &kept);
}

/* The job goes into the log behind its script and environment. */
static void submit(struct ctl *c, struct ctl_req *req, Mu__Event *event)
{
	Mu__SubmitAsk *ask = req->request->submit;
	struct mu_err err = {0};
	int code = ctl_blobs_take(c, req, ask, ask->spec->has_script_hash, &ask->spec->script_hash, "script", &err);

	if (!code)
		code = ctl_blobs_take(c, req, ask, ask->spec->has_env_hash, &ask->spec->env_hash, "environment", &err);
	if (!code)
		code = ctl_blobs_take(c, req, ask, ask->spec->has_kept_script_hash, &ask->spec->kept_script_hash,
				      "script", &err);
	if (code)
		refuse(c, req, code, &err);
	else
		propose_or_wait(c, req, event);
}

/* Keeps EVENT while the pieces of its blobs are proposed, a few in each round of the loop. */
static void send_before(struct ctl *c, struct ctl_req *req, const Mu__Event *event)
{
	Mu__Submitted *submitted = mu_arena_dup(&req->arena, event->submitted, sizeof *submitted);

	submitted->job_key.data = mu_arena_dup(&req->arena, submitted->job_key.data, submitted->job_key.len);
	req->event = mu_arena_dup(&req->arena, event, sizeof *event);
	req->event->submitted = submitted;
	req->sent = 0;
	req->sent_term = c->term;
	req->next = NULL;
	*c->sending_tail = req;
	c->sending_tail = &req->next;
}

void ctl_req_send_slice(struct ctl *c)
{
	struct ctl_req *req = c->sending;
	bool led = req && c->leader_ready && c->term == req->sent_term;

	if (!req || (led && c->in_flight >= CTL_IN_FLIGHT))
		return;
	if (led && !ctl_blobs_send_slice(c, req))
		return;
	c->sending = req->next;
	if (!c->sending)
		c->sending_tail = &c->sending;
	req->next = NULL;
	if (led) {
		submit(c, req, req->event);
		return;
	}
	/* Another leads now, or we do again: what was proposed may be lost. Admission filled the message in: it starts from the bytes. */
	req->request = (Mu__Request *)mu_pb_unpack(&mu__request__descriptor, req->raw.data, req->raw.len, &req->arena);
	ctl_req_dispatch(c, req);
}

/* SchedulerParameters gives the default of --wait-all-nodes. With PrologFlags=DeferBatch, a batch job has no choice. */
static void default_wait_all_nodes(const struct sch_state *st, Mu__SubmitAsk *ask)
{
	const Mu__Config *config = sch_config(st);
	bool waits = ask->spec->batch ? mu_conf_SchedulerParameters_sbatch_wait_nodes(config)
				      : mu_conf_SchedulerParameters_salloc_wait_nodes(config);
	bool must_wait = ask->spec->batch && mu_conf_PrologFlags_DeferBatch(config) &&
			 !mu_conf_word_given(config, MU_WORD_PrologFlags_NoHold);

	for (size_t i = 0; i <= ask->n_component; i++) {
		Mu__JobSpec *spec = i ? ask->component[i - 1] : ask->spec;

		if (must_wait || (waits && !spec->has_wait_all_nodes))
			spec->has_wait_all_nodes = spec->wait_all_nodes = true;
	}
}

static size_t script_bytes(const Mu__SubmitAsk *ask)
{
	ProtobufCBinaryData hash = ask->spec->script_hash;

	for (size_t i = 0; hash.len && i < ask->n_blob; i++)
		if (ask->blob[i]->hash.len == hash.len && memcmp(ask->blob[i]->hash.data, hash.data, hash.len) == 0)
			return ask->blob[i]->data.len;
	return 0;
}

static int check_sizes(const Mu__Config *config, const Mu__SubmitAsk *ask, struct mu_err *err)
{
	size_t most_script = (size_t)mu_conf_SchedulerParameters_max_script_size(config);
	size_t most_line = (size_t)mu_conf_SchedulerParameters_max_submit_line_size(config);
	size_t line_bytes = ask->spec->submit_line ? strlen(ask->spec->submit_line) : 0;

	if (script_bytes(ask) > most_script)
		return mu_fail(err, MU_EPATH, "The script has %zu bytes, but max_script_size is %zu",
			       script_bytes(ask), most_script);
	if (line_bytes > most_line)
		return mu_fail(err, MU_EPATH, "The command line has %zu bytes, but max_submit_line_size is %zu",
			       line_bytes, most_line);
	return 0;
}

static void lead_submit(struct ctl *c, struct ctl_req *req, Mu__Event *event)
{
	Mu__SubmitAsk *ask = req->request->submit;
	Mu__Submitted submitted = MU__SUBMITTED__INIT;
	struct mu_err err = {0};
	uint8_t key[32];
	int code;

	if (!req->past)
		atomic_fetch_add(&c->n.submits, 1);
	if (!ask->spec) {
		ctl_req_fail(c, req, MU_EPROTO, "The submission has no job specification.");
		return;
	}
	if (ask->n_component && ask->test_only && !ask->moved) {
		ctl_req_fail(
		    c, req, MU_EDISABLED,
		    "--test-only is not supported for heterogeneous jobs: test each component separately");
		return;
	}
	if (getrandom(key, sizeof key, 0) != sizeof key)
		diag_fatal("Cannot get random bytes from the kernel.");
	if (sch_founded(c->st))
		default_wait_all_nodes(c->st, ask);
	submitted.spec = ask->spec;
	submitted.filtered = req->filtered;
	submitted.component = ask->component;
	submitted.n_component = ask->n_component;
	submitted.token = ask->test_only ? NULL : ask->token;
	submitted.has_job_key = 1;
	submitted.job_key.data = key;
	submitted.job_key.len = sizeof key;
	event->kind_case = MU__EVENT__KIND_SUBMITTED;
	event->submitted = &submitted;
	submitted.moved = ask->moved;
	code = ask->moved ? ctl_job_owner_of_moved(c, req, dispatch_forwarded, event, &err) : 0;
	if (!code)
		code = ctl_resolve(c, req, &submitted, &err);
	if (code == CTL_LATER)
		return;
	if (!code)
		code = check_sizes(sch_config(c->st), ask, &err);
	if (!code)
		code = sch_admit(c->st, event, &err);
	if (code) {
		refuse(c, req, code, &err);
		return;
	}
	if (ask->test_only) {
		Mu__Reply reply = MU__REPLY__INIT;

		code = sch_test_only(c->st, event, &req->arena, &err);
		if (code)
			refuse(c, req, code, &err);
		else if (!ask->n_component && !ask->without_start)
			ctl_test_only(c, req, event);
		else
			ctl_req_answer(c, req, &reply);
		return;
	}
	if (ctl_blobs_have_pieces(req))
		send_before(c, req, event);
	else
		submit(c, req, event);
}

static void lead_one(struct ctl *c, struct ctl_req *req, Mu__Event *event)
{
	enum { SPLIT_RETRY_MSEC = 100 };
	struct mu_err err = {0};
	bool is_split = ctl_split_count(req) > 1;

	if (is_split && ctl_split_is_under_way()) {
		ctl_req_busy(c, req, SPLIT_RETRY_MSEC, "The controller is logging another request for many jobs; try again");
		return;
	}
	int code = is_split ? ctl_split_begin(c, req, event, &err) : sch_admit(c->st, event, &err);
	if (code) {
		refuse_act(c, req, event, code, &err);
		return;
	}
	if (!is_split)
		req->refusal_count = sch_job_refusals(c->st, event, &req->arena, &req->refusals);
	req->refusals_of_tasks = event->kind_case == MU__EVENT__KIND_JOB_UPDATE;
	propose_or_wait(c, req, event);
}

/* A new dependency is answered as that of a submission is, never by the client. */
static void lead_update(struct ctl *c, struct ctl_req *req, Mu__Event *event)
{
	Mu__Submitted like = MU__SUBMITTED__INIT;
	struct mu_err err = {0};

	like.spec = event->job_update->spec;
	int code = like.spec ? ctl_resolve(c, req, &like, &err) : 0;
	if (code == CTL_LATER)
		return;
	event->job_update->resolved = like.resolved;
	event->job_update->n_resolved = like.n_resolved;
	if (code)
		refuse(c, req, code, &err);
	else
		lead_one(c, req, event);
}

static void lead_cron_table(struct ctl *c, struct ctl_req *req, Mu__Event *event)
{
	struct mu_err err = {0};
	int code = ctl_crontab_prepare(c, req, event, dispatch_forwarded, &err);

	if (!code)
		propose_or_wait(c, req, event);
	else if (code != CTL_LATER)
		refuse(c, req, code, &err);
}

static void lead_trigger(struct ctl *c, struct ctl_req *req, Mu__Event *event)
{
	struct mu_err err = {0};
	int code = ctl_triggers_authorize(c, event, &err);

	if (!code)
		code = sch_admit(c->st, event, &err);
	if (code)
		refuse(c, req, code, &err);
	else
		propose_or_wait(c, req, event);
}

/* Which events a client may hand in as they are; who may is admission's question. */
static bool client_event(const Mu__Event *event)
{
	if (event->kind_case == MU__EVENT__KIND_NODES_CHANGED &&
	    (event->nodes_changed->has_public_key || event->nodes_changed->future))
		return false; /* What agents ask for comes as an enrollment. */
	return mu_event_type(event->kind_case).sender == MU_SENDER_CLIENT;
}

static bool speaks_for(const struct ctl_req *req, const char *node)
{
	return node && req->author->node && !strcmp(req->author->node, node);
}

static void lead_register(struct ctl *c, struct ctl_req *req, Mu__Event *event)
{
	Mu__RegisterAsk *ask = req->request->register_;

	if (!ask->node || !ask->node->inventory || !speaks_for(req, ask->node->inventory->name)) {
		ctl_req_fail(c, req, MU_EPERM, "A node can register only itself.");
		return;
	}
	ctl_identity_set_rival(c, ask->node, &req->arena);
	event->kind_case = MU__EVENT__KIND_NODE_REGISTERED;
	event->node_registered = ask->node;
	lead_one(c, req, event);
}

static void lead_report(struct ctl *c, struct ctl_req *req, Mu__Event *event)
{
	Mu__ReportAsk *ask = req->request->report;

	if (ctl_identity_ignores_report(c, req)) {
		ctl_req_fail(c, req, 0, NULL);
		return;
	}
	if (ask->fenced) { /* It comes alone. */
		event->kind_case = MU__EVENT__KIND_NODE_FENCED;
		event->node_fenced = ask->fenced;
		lead_one(c, req, event);
		return;
	}
	for (size_t i = 0; i < ask->n_ended; i++)
		if (!speaks_for(req, ask->ended[i]->node)) {
			ctl_req_fail(c, req, MU_EPERM,
				     "A node can report only its own job and step completions.");
			return;
		}
	for (size_t i = 0; i < ask->n_errand; i++)
		if (!speaks_for(req, ask->errand[i]->node)) {
			ctl_req_fail(c, req, MU_EPERM, "A node can report only its own actions.");
			return;
		}
	if (ask->n_ended + ask->n_steps + ask->n_errand + ask->n_time_limit > CTL_BATCH_EVENTS / 2) {
		ctl_req_fail(c, req, MU_ELIMIT, "The node report contains too many completions.");
		return;
	}
	/* Several events of one request: each is harmless to repeat by itself, and its id would let only the first one through. */
	event->request = NULL;
	req->parts_left++; /* held until all are proposed */
	for (size_t i = 0; i < ask->n_steps; i++) {
		event->kind_case = MU__EVENT__KIND_STEPS_REPORTED;
		event->steps_reported = ask->steps[i];
		ctl_log_quota_count_steps(c, ask->steps[i]->job, ask->steps[i]->step, ask->steps[i]->n_step);
		propose_or_wait(c, req, event);
	}
	for (size_t i = 0; i < ask->n_ended; i++) {
		event->kind_case = MU__EVENT__KIND_ATTEMPT_ENDED;
		event->attempt_ended = ask->ended[i];
		sch_add_outcome(c->st, event, &req->arena);
		ctl_log_quota_count_steps(c, ask->ended[i]->job, ask->ended[i]->step, ask->ended[i]->n_step);
		propose_or_wait(c, req, event);
	}
	for (size_t i = 0; i < ask->n_errand; i++) {
		event->kind_case = MU__EVENT__KIND_ERRAND_DONE;
		event->errand_done = ask->errand[i];
		propose_or_wait(c, req, event);
	}
	for (size_t i = 0; i < ask->n_time_limit; i++) {
		event->kind_case = MU__EVENT__KIND_TIME_LIMIT_REACHED;
		event->time_limit_reached = ask->time_limit[i];
		propose_or_wait(c, req, event);
	}
	if (--req->parts_left == 0) {
		Mu__Reply reply = MU__REPLY__INIT;

		ctl_req_answer(c, req, &reply);
	}
}

int ctl_conf_fits(const Mu__Config *config, struct mu_err *err)
{
	size_t bytes = mu__config__get_packed_size(config);

	if (bytes <= CTL_CONF_MAX)
		return 0;
	return mu_fail(err, MU_ELIMIT,
		       "The configuration takes %zu KiB, but a log entry is limited to %d KiB; combine "
		       "identical nodes in one NodeName line (NodeName=n[1-1000] ...).",
		       bytes / 1024, CTL_CONF_MAX / 1024);
}

/* The key pair, the log and the nodes' keys belong to one cluster: a file of another one is a slip. */
static int same_cluster(const struct ctl *c, const Mu__Config *config, struct mu_err *err)
{
	const char *name = sch_config(c->st)->cluster_name;

	if (!name || !config->cluster_name || strcmp(name, config->cluster_name) == 0)
		return 0;
	return mu_fail(err, MU_EINVAL,
		       "The file has ClusterName=%s, but this is cluster %s; a cluster cannot be renamed.",
		       config->cluster_name, name);
}

/* Answers REQ if SET is not to be applied on this occasion. */
static bool skip_reconfigure(struct ctl *c, struct ctl_req *req, const Mu__ConfigSet *set)
{
	switch (sch_config_judge(c->st, req->request->reconfigure, set)) {
	case SCH_CONFIG_UNCHANGED:
		ctl_req_fail(c, req, 0, "It is the active configuration already.");
		return true;
	case SCH_CONFIG_OUT_OF_DATE:
		ctl_req_fail(c, req, MU_EINVAL,
			     "It is out of date. Compare it with `muster config diff`; then update it, or apply it "
			     "with `scontrol reconfigure`.");
		return true;
	case SCH_CONFIG_APPLY:
		break;
	}
	return false;
}

static void answer_upgrade_status(struct ctl *c, struct ctl_req *req)
{
	Mu__Reply reply = MU__REPLY__INIT;

	reply.adoption = ctl_upgrade_status(c, &req->arena);
	ctl_req_answer(c, req, &reply);
}

static void lead_reconfigure(struct ctl *c, struct ctl_req *req, Mu__Event *event)
{
	Mu__ReconfigureAsk *ask = req->request->reconfigure;
	Mu__ConfigSet set = MU__CONFIG_SET__INIT;
	struct mu_err err = {0};
	int code;

	if (!ask->config) {
		ctl_req_fail(c, req, MU_EPROTO, "The request has no configuration.");
		return;
	}
	if (ask->adopt) {
		answer_upgrade_status(c, req);
		return;
	}
	ctl_user_names_check_soon();
	ctl_removed_users_check_soon();
	set.config = mu_conf_fold(ask->config, &req->arena);
	set.file = ask->file;
	set.n_file = ask->n_file;
	set.has_origin = ask->has_origin;
	set.origin = ask->origin;
	ctl_join_keep_members(c, &set, &req->arena);
	if (skip_reconfigure(c, req, &set))
		return;
	mu_config_complete(set.config, sch_config(c->st));
	event->kind_case = MU__EVENT__KIND_CONFIG_SET;
	event->config_set = &set;
	event->has_undoes = ask->has_undoes;
	event->undoes = ask->undoes;
	code = sch_admit(c->st, event, &err);
	if (!code)
		code = same_cluster(c, set.config, &err);
	if (!code)
		code = mu_conf_check_new_settings(ask, sch_config(c->st), &err);
	if (!code)
		code = ctl_tokens_check_config(set.config, &err);
	if (!code)
		code = ctl_conf_fits(set.config, &err);
	if (!code)
		code = agent_check_config(ask, &err);
	if (!code && set.n_file && mu__config_set__get_packed_size(&set) > CTL_CONF_MAX)
		code = mu_fail(&err, MU_ELIMIT, "The configuration and its files exceed %d KiB.", CTL_CONF_MAX / 1024);
	if (code) {
		refuse(c, req, code, &err);
	} else if (ask->plan_only) {
		Mu__Reply reply = MU__REPLY__INIT;

		ctl_req_answer(c, req, &reply);
	} else {
		propose_or_wait(c, req, event);
	}
}

static void lead(struct ctl *c, struct ctl_req *req)
{
	Mu__Event event = MU__EVENT__INIT;
	Mu__Request *r = req->request;

	if (!ctl_log_quota_admit(c, req))
		return;
	enum ctl_filter_outcome outcome = ctl_filter(c, req, ctl_req_dispatch);
	if (outcome == CTL_FILTER_TAKEN)
		return;
	mu_export_mask_message(&r->base, &req->arena);
	if (ctl_blobs_add_kept_script(req) || outcome == CTL_FILTER_NEW_BLOBS)
		ctl_req_hash(req);
	event.author = req->author;
	event.request = r->id;
	switch (r->ask_case) {
	case MU__REQUEST__ASK_SUBMIT:
		lead_submit(c, req, &event);
		return;
	case MU__REQUEST__ASK_KILL:
		event.kind_case = MU__EVENT__KIND_JOB_SIGNAL;
		event.job_signal = r->kill->signal;
		if (!event.job_signal)
			ctl_req_fail(c, req, MU_EPROTO, "The request specifies no job.");
		else
			lead_one(c, req, &event);
		return;
	case MU__REQUEST__ASK_EVENT:
		if (!r->event->event) {
			ctl_req_fail(c, req, MU_EPROTO, "The request has no event.");
			return;
		}
		r->event->event->author = req->author;
		r->event->event->request = r->id;
		if (!client_event(r->event->event))
			ctl_req_fail(c, req, MU_EPERM, NULL);
		else if (r->event->event->kind_case == MU__EVENT__KIND_TRIGGER_SET ||
			 r->event->event->kind_case == MU__EVENT__KIND_TRIGGER_CLEAR)
			lead_trigger(c, req, r->event->event);
		else if (r->event->event->kind_case == MU__EVENT__KIND_JOB_UPDATE)
			lead_update(c, req, r->event->event);
		else
			lead_one(c, req, r->event->event);
		return;
	case MU__REQUEST__ASK_CRON_TABLE:
		lead_cron_table(c, req, &event);
		return;
	case MU__REQUEST__ASK_RECONFIGURE:
		lead_reconfigure(c, req, &event);
		return;
	case MU__REQUEST__ASK_ENROLL:
		if (ctl_enroll_lead(c, req, &event))
			lead_one(c, req, &event);
		return;
	case MU__REQUEST__ASK_REGISTER:
		lead_register(c, req, &event);
		return;
	case MU__REQUEST__ASK_REPORT:
		lead_report(c, req, &event);
		return;
	case MU__REQUEST__ASK_LOGIN:
		ctl_token_login(c, req);
		return;
	case MU__REQUEST__ASK_MEMBER:
		ctl_member(c, req);
		return;
	case MU__REQUEST__ASK_JOIN:
		if (ctl_join_advance(c, req))
			ctl_asked(c, req, false);
		return;
	default:
		ctl_req_fail(c, req, MU_EPROTO, "This controller does not support the request type.");
	}
}

static void answer_join_token(struct ctl *c, struct ctl_req *req)
{
	const char *text;
	int rc = ctl_join_token(c, req, &text);

	ctl_asked(c, req, rc == MU_EPERM);
	ctl_req_fail(c, req, rc, text);
}

/* Takes REQ if its token is revoked or belongs to another host. A forwarded request has been checked by the issuer. */
static bool refuse_join_token(struct ctl *c, struct ctl_req *req)
{
	struct mu_err err = {0};

	if (req->peer || !ctl_join_tokens_use(&req->who, &err))
		return false;
	ctl_asked(c, req, true);
	ctl_req_fail(c, req, err.code, err.text);
	return true;
}

static void on_confirmed(void *arg, int code)
{
	struct forward f = *(struct forward *)arg;

	free(arg);
	f.req->leader_confirmed = !code;
	if (code)
		wait_for_leader(f.ctl, f.req);
	else
		ctl_req_dispatch(f.ctl, f.req);
}

static void confirm_leadership(struct ctl *c, struct ctl_req *req)
{
	struct forward *f = mu_malloc(sizeof *f);

	*f = (struct forward){c, req};
	log_replica_confirm(c->replica, on_confirmed, f);
}

/* Takes REQ if it comes from a node that has followed another log. */
static bool divert_other_generation(struct ctl *c, struct ctl_req *req)
{
	Mu__Reply refusal;
	enum ctl_generation_verdict verdict = ctl_generation_check(c, req, &refusal);

	if (verdict == CTL_GENERATION_REFUSE && refusal.resync)
		ctl_identity_note_resync(c, req, refusal.resync);
	if (verdict == CTL_GENERATION_ASK_LEADER)
		forward(c, req);
	else if (verdict == CTL_GENERATION_CONFIRM)
		confirm_leadership(c, req);
	else if (verdict == CTL_GENERATION_REFUSE)
		ctl_req_answer(c, req, &refusal);
	return verdict != CTL_GENERATION_SAME;
}

void ctl_req_dispatch(struct ctl *c, struct ctl_req *req)
{
	const char *why = ctl_member_not(c, req->request);

	if (c->closing) {
		wait_for_leader(c, req);
		return;
	}
	if (why) { /* it came while this was a member still */
		ctl_req_fail(c, req, MU_ENOTREADY, why);
		return;
	}
	if (divert_other_generation(c, req))
		return;
	switch (req->request->ask_case) {
	case MU__REQUEST__ASK_POLL:
		ctl_poll_add(c, req);
		return;
	case MU__REQUEST__ASK_WAIT:
		ctl_wait_add(c, req);
		return;
	case MU__REQUEST__ASK_PING:
		ctl_ping(c, req);
		return;
	case MU__REQUEST__ASK_DIGEST:
		ctl_digest_ask(c, req);
		return;
	case MU__REQUEST__ASK_OUTPUT:
		ctl_output_ask(c, req);
		return;
	case MU__REQUEST__ASK_GPU_USE: /* Lists must not wait for an election because of it. */
		if (c->role != LOG_LEADER && c->leader && !req->peer && !req->maybe_in_log)
			forward(c, req);
		else
			ctl_gpu_use(c, req);
		return;
	case MU__REQUEST__ASK_DIAG:
		ctl_diag_ask(c, req);
		return;
	case MU__REQUEST__ASK_CONTROL:
		if (req->request->control->verb && !strcmp(req->request->control->verb, "join-token"))
			answer_join_token(c, req);
		else
			ctl_control(c, req);
		return;
	case MU__REQUEST__ASK_JOIN:
		if (refuse_join_token(c, req))
			return;
		if (req->request->join->has_replica)
			break;
		ctl_join_fetch(c, req);
		return;
	default:
		break;
	}
	req->maybe_in_log = req->maybe_in_log || copy_is_flying(c, req);
	if (refuse_without_quorum(c, req))
		return;
	if ((c->leader_ready && !c->suspect && ctl_unfinished_take(c, req)) || !ctl_pacing_admit(c, req))
		return;
	if (c->role == LOG_LEADER) {
		if (c->suspect)
			ctl_req_fail(
			    c, req, MU_ECORRUPT,
			    "No majority of controllers agrees on the cluster state; requests are rejected.");
		else if (c->leader_ready && c->in_flight < CTL_IN_FLIGHT && !copy_is_flying(c, req) && ctl_quorum_now(c, NULL))
			ctl_pacing_run(c, req, lead);
		else
			wait_for_leader(c, req);
	} else if (c->leader || (req->peer && c->role != LOG_CANDIDATE)) { /* A new leader is a candidate until it commits. */
		ctl_pacing_run(c, req, forward);
	} else if (req->call && ctl_defers_to_peer()) {
		return_to_sender(c, req, MU_ENOTREADY, "This controller has no leader, but another one has.");
	} else {
		wait_for_leader(c, req);
	}
}
