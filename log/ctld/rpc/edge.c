/* log/ctld/rpc/edge.c: requests from the wire: verified on the network threads, then to the readers or to the core. */
#include "log/ctld/runtime/ctld.h"

#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "log/auth/auth_discover.h"
#include "log/auth/user_cache.h"
#include "log/ctld/policy/remote_admin.h"
#include "log/ctld/rpc/analysis.h"
#include "log/ctld/rpc/asked.h"
#include "log/ctld/rpc/blobs.h"
#include "log/ctld/rpc/edge.h"
#include "log/ctld/rpc/enroll.h"
#include "log/ctld/rpc/old_agent.h"
#include "log/ctld/rpc/peer_release.h"
#include "log/ctld/rpc/read_config.h"
#include "log/ctld/rpc/request.h"
#include "log/ctld/rpc/restore.h"
#include "log/ctld/rpc/token.h"
#include "log/ctld/rpc/token_gate.h"
#include "log/ctld/runtime/clock.h"
#include "log/ctld/runtime/generation.h"
#include "log/ctld/runtime/groups.h"
#include "log/ctld/runtime/post.h"
#include "log/ctld/runtime/req.h"
#include "log/ctld/runtime/revocations.h"
#include "log/ctld/view/damage.h"
#include "log/ctld/view/read.h"
#include "log/ctld/view/slow_query.h"
#include "log/ctld/view/workers.h"
#include "log/ctld/watch/history_servers.h"
#include "log/ctld/watch/node_clocks.h"
#include "log/ctld/watch/progress.h"
#include "log/os/diag.h"
#include "log/ctld/runtime/nodekeys.h"
#include "log/ctld/runtime/rights.h"
#include "log/ctld/runtime/trace.h"
#include "log/ctld/runtime/traffic.h"
#include "log/previous/ctld/senders.h"
#include "log/previous/ctld/window.h"
#include "log/previous/key_request.h"
#include "log/previous/sealed.h"
#include "log/shared/address.h"
#include "proto/base/credential.h"
#include "proto/config/keys.h"
#include "proto/schema/pb.h"
#include "proto/schema/required.h"
#include "proto/schema/version.h"

/* Appends the envelope of a reply that has only CODE to OUT. */
static void pack_refusal(int code, struct mu_buf *out)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf body = {0};
	Mu__Reply reply = MU__REPLY__INIT;

	reply.has_code = 1;
	reply.code = code;
	mu_pb_pack(&reply.base, &body);
	auth_reply_pack((struct mu_view){body.data, body.len}, out);
}

static void refuse_now(struct wire_call *call, int code)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf out = {0};

	pack_refusal(code, &out);
	wire_reply(call, (struct mu_view){out.data, out.len});
}

static bool is_privileged(const struct ctl *c, uint32_t uid)
{
	return uid == 0 || uid == c->slurm_uid;
}

static bool is_user(const struct ctl_req *req)
{
	return !req->who.is_node && req->who.credential != MU_CREDENTIAL_JOIN_TOKEN;
}

/* A command that got an allocation must be able to wait for it and to release it. */
static bool is_rate_limited(const struct ctl_req *req)
{
	return is_user(req) && req->request->ask_case != MU__REQUEST__ASK_WAIT && req->request->ask_case != MU__REQUEST__ASK_KILL;
}

/* With this code a command tries again, and asks the other controllers. */
static int fail_unidentified(const struct ctl *c, struct mu_err *err)
{
	mu_wrap(err, "Controller %s cannot identify you; try again later", c->opt.name);
	return err->code = MU_ENOTREADY;
}

/* Whether AllowGroups may decide the request, or a job may record its group. */
static bool needs_group_names(const struct ctl_req *req)
{
	Mu__Request__AskCase ask = req->request->ask_case;

	return ask == MU__REQUEST__ASK_SUBMIT || ask == MU__REQUEST__ASK_CRON_TABLE || ask == MU__REQUEST__ASK_EVENT;
}

/* True if RESUME is called later. muster-web learns its caller's groups with a control request. */
static bool wait_for_user(const struct ctl_req *req, void (*resume)(void *arg), void *arg)
{
	if (needs_group_names(req) || req->request->ask_case == MU__REQUEST__ASK_CONTROL)
		return user_cache_wait_groups(req->who.uid, req->who.gid, resume, arg);
	return req->request->ask_case != MU__REQUEST__ASK_PING && user_cache_wait(req->who.uid, resume, arg);
}

/* Anyone can ping, and root and SlurmUser can administer, while the user directory does not answer. */
static int find_user(struct ctl *c, struct ctl_req *req, struct user_record *ret, struct mu_err *err)
{
	uint32_t uid = req->who.uid;
	Mu__Request__AskCase ask = req->request->ask_case;
	int code = user_cache_get(uid, &req->arena, ret, err);

	if (code == 0 || (code == MU_EUSER && ask != MU__REQUEST__ASK_PING && !is_privileged(c, uid)))
		return code;
	if (ask == MU__REQUEST__ASK_PING || (is_privileged(c, uid) && ask != MU__REQUEST__ASK_SUBMIT && ask != MU__REQUEST__ASK_CRON_TABLE)) {
		*ret = (struct user_record){.name = uid ? mu_arena_printf(&req->arena, "%u", uid) : "root", .gid = req->who.gid};
		return 0;
	}
	return fail_unidentified(c, err);
}

static Mu__Author *author_of(struct ctl *c, struct ctl_req *req, struct mu_err *err)
{
	Mu__Author *a = mu_arena_alloc(&req->arena, sizeof *a);
	struct user_record user;

	mu__author__init(a);
	a->verifier = mu_credential_name(req->who.credential);
	a->host = mu_arena_strdup(&req->arena, req->who.host);
	if (req->who.is_node) {
		a->node = mu_arena_strdup(&req->arena, req->who.node);
		return a;
	}
	if (req->who.credential == MU_CREDENTIAL_JOIN_TOKEN) {
		a->has_uid = 1; /* an absent one would read as root */
		a->uid = req->who.uid;
		a->user = a->verifier;
		return a;
	}
	if (find_user(c, req, &user, err))
		return NULL;
	a->has_uid = a->has_gid = 1;
	a->uid = req->who.uid;
	a->has_operator_ = a->operator_ = is_privileged(c, a->uid);
	/* The user may have chosen another group with newgrp or sg. */
	bool is_strict = needs_group_names(req) && !a->operator_;
	if (ctl_groups_set_author(a, &user, req->who.gid, &req->arena, is_strict ? err : NULL) && is_strict) {
		fail_unidentified(c, err);
		return NULL;
	}
	return a;
}

static void to_core(struct ctl *c, void *arg)
{
	ctl_req_dispatch(c, arg);
}

/* Lets sinfo -R show that the agent behind REQ is refused for its version. It must have proven the node's key, or
 * ask for enrollment with an administrator's credential. */
static void report_node_version(struct ctl *c, const struct ctl_req *req)
{
	bool may_enroll = is_user(req) && !req->who.token_user && !req->who.as_user && is_privileged(c, req->who.uid);

	if (!req->who.is_node && !may_enroll)
		return;
	const Mu__Request *request = req->request;
	const char *node = req->who.is_node ? req->who.node : NULL;

	if (may_enroll && request && request->ask_case == MU__REQUEST__ASK_ENROLL)
		node = request->enroll->node;
	if (!node || strlen(node) > AUTH_NODE_MAX)
		return;
	struct ctl_req *report = ctl_enroll_version_report(c, node, request, &req->who);

	if (report)
		ctl_post(c, to_core, report);
}

/* A report that would change nothing is not passed on to the leader. */
static void munge_report_to_core(struct ctl *c, void *arg)
{
	if (ctl_enroll_munge_report_applies(c, arg))
		ctl_req_dispatch(c, arg);
	else
		ctl_req_fail(c, arg, MU_EPERM, NULL);
}

static bool take_munge_note(struct ctl *c, struct wire_call *call, const struct wire_peer *peer, struct mu_view bytes)
{
	char node[AUTH_NODE_MAX + 1];
	enum mu_cause cause = peer->has_tls ? auth_discover_read_note(bytes, node) : MU_CAUSE_NONE;

	if (cause == MU_CAUSE_NONE)
		return false;
	struct ctl_req *report = ctl_enroll_munge_report(c, node, cause, peer->address);

	if (report)
		ctl_post(c, munge_report_to_core, report);
	refuse_now(call, MU_EAUTH);
	return true;
}

static void on_remote_admin_checked(struct ctl *c, struct ctl_req *req, const char *refusal)
{
	if (!refusal) {
		ctl_req_dispatch(c, req);
		return;
	}
	ctl_asked(c, req, true);
	ctl_req_fail(c, req, MU_EPERM, refusal);
}

static void route(struct ctl *c, struct ctl_req *req)
{
	const char *why;

	if (req->request->ask_case == MU__REQUEST__ASK_QUERY && ctl_slow_query_take_repeat(c, req))
		return;
	if (c->follow) {
		c->on.follow_route(c, req);
		return;
	}
	why = ctl_member_not(c, req->request);
	if (why) {
		ctl_req_fail(c, req, MU_ENOTREADY, why);
		return;
	}
	if (req->who.is_node)
		ctl_node_clocks_add(req->who.node, req->request);
	if (ctl_send_away(c, req))
		return;
	struct mu_err partial;
	if (ctl_history_is_needed(req->request) && ctl_history_check(c, &partial)) {
		ctl_req_fail(c, req, partial.code, partial.text);
		return;
	}
	switch (req->request->ask_case) {
	case MU__REQUEST__ASK_QUERY:
		atomic_fetch_add(&c->n.queries, 1);
		ctl_read(c, req);
		return;
	case MU__REQUEST__ASK_READ_CONFIG:
		ctl_read_task(c, ctl_read_config, req);
		return;
	case MU__REQUEST__ASK_RESTORE:
		req->on_view = ctl_restore;
		ctl_read(c, req);
		return;
	case MU__REQUEST__ASK_ANALYSIS:
		req->on_view = ctl_analysis;
		if (req->request->analysis->verb)
			ctl_read(c, req);
		else
			ctl_read_query(c, ctl_analysis, req);
		return;
	case MU__REQUEST__ASK_LOG:
		ctl_history_servers_note(req->request->log);
		ctl_read(c, req);
		return;
	case MU__REQUEST__ASK_BLOB:
	case MU__REQUEST__ASK_RECEIPT:
		ctl_read(c, req);
		return;
	default:
		if (!ctl_remote_admin_check(c, req, on_remote_admin_checked))
			ctl_post(c, to_core, req);
	}
}

static bool answer_key_request(struct ctl *c, struct wire_call *call, const struct wire_peer *peer, struct mu_view bytes)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf out = {0};
	/* Clients never return to a retired key, so they learn the new one only when a majority has it. */
	bool may_tell_rotations = c->follow || ctl_generation_has_had_leader();

	if (!peer->has_tls && previous_is_key_request(bytes))
		previous_answer_key_request(&c->keys, previous_window_is_open(ctl_now_usec(c)) ? NULL : PREVIOUS_REFUSAL,
					    bytes, &out);
	else if (!auth_discover_answer(&c->keys, may_tell_rotations, bytes, peer, &out))
		return false;
	wire_reply(call, (struct mu_view){out.data, out.len});
	return true;
}

struct waiting {
	struct ctl *ctl;
	struct ctl_req *req;
};

/* On a network thread, or on the user cache's if the request had to wait for a look-up. */
static void authorize(void *arg)
{
	struct ctl *c = ((struct waiting *)arg)->ctl;
	struct ctl_req *req = ((struct waiting *)arg)->req;
	struct mu_err err = {0};

	req->author = author_of(c, req, &err);
	if (!req->author) {
		ctl_req_fail(c, req, err.code, err.text);
		return;
	}
	ctl_trace_request(req);
	int code = ctl_rights(req->author, req->request, &err);
	if (code) {
		atomic_fetch_add(&c->n.refused_admit, 1);
		ctl_asked(c, req, true);
		ctl_req_fail(c, req, code, err.text);
		return;
	}
	ctl_req_hash(req);
	if (!c->follow && ctl_token_gate_applies(req))
		ctl_token_gate(c, req, route);
	else
		route(c, req);
}

/* The sender's uid is known. */
static void admit(void *arg)
{
	struct ctl *c = ((struct waiting *)arg)->ctl;
	struct ctl_req *req = ((struct waiting *)arg)->req;

	if (c->opt.owner_only && is_user(req) && req->who.uid != 0 && req->who.uid != geteuid()) {
		ctl_req_fail(c, req, MU_EPERM, "This is a sandbox, and only the user who created it can use it");
		return;
	}
	bool is_reserved = req->who.is_node || (is_user(req) && is_privileged(c, req->who.uid));
	struct mu_err err = {0};

	/* At once, so that a revoked token uses up none of its user's limits. */
	if (req->who.credential == MU_CREDENTIAL_TOKEN && ctl_revocations_check(&req->who, &err)) {
		atomic_fetch_add(&c->n.refused_auth, 1);
		ctl_req_fail(c, req, err.code, err.text);
		return;
	}
	unsigned wait_msec = !is_reserved && is_rate_limited(req) ? ctl_traffic_take_token(req->who.uid, ctl_mono_msec()) : 0;

	if (wait_msec) {
		ctl_req_busy(c, req, wait_msec, "RPC rate limit exceeded (SlurmctldParameters=rl_enable); run commands less often");
		return;
	}
	if (!ctl_req_quota_admit(c, req, is_reserved))
		return;
	if (!is_user(req) || !wait_for_user(req, authorize, arg))
		authorize(arg);
}

static void refuse_release(struct ctl *c, struct ctl_req *req)
{
	ctl_req_fail(c, req, MU_EVERSION, ctl_peer_release_refusal(req->request, "this host", &req->arena));
}

static void refuse_agent_on_core(struct ctl *c, void *arg)
{
	ctl_old_agent_note(c, arg);
	refuse_release(c, arg);
}

/* Takes REQ if its sender's release is no longer served. No such release takes MU_EVERSION for the end of a job: its
 * agents repeat their reports, and its srun and salloc keep their allocations. */
static bool refuse_old_release(struct ctl *c, struct ctl_req *req)
{
	if (!req->request || !ctl_peer_release_refusal(req->request, "this host", &req->arena))
		return false;
	/* scontrol ping prints no refusal, and would call a working controller DOWN. */
	if (is_user(req) && req->request->ask_case == MU__REQUEST__ASK_PING)
		return false;
	if (req->who.is_node && !c->follow) {
		ctl_post(c, refuse_agent_on_core, req);
		return true;
	}
	report_node_version(c, req);
	refuse_release(c, req);
	return true;
}

/* Sets the sender of REQ. */
static int verify(struct ctl *c, struct ctl_req *req, const struct wire_peer *peer, struct mu_view bytes,
		  struct mu_view *ret_body, struct mu_err *err)
{
	/* By the controllers' common time, in case this one's own clock is off. */
	const struct auth_verifier verifier = {
	    .keys = &c->keys, .now_usec = ctl_now_usec(c), .node_key = ctl_node_key_get, .arg = c, .arena = &req->arena};
	bool is_previous = previous_is_request(bytes, peer);

	if (is_previous && !previous_window_is_open(verifier.now_usec)) {
		req->who = previous_who_unknown(bytes, peer);
		return mu_fail(err, MU_EVERSION, "%s", PREVIOUS_REFUSAL);
	}
	int code = (is_previous ? previous_verify : auth_verify)(&verifier, bytes, peer, &req->who, ret_body, err);

	if (!code && req->who.is_encrypted)
		previous_senders_note(&req->who, peer->has_tls);
	return code;
}

static void on_request(void *arg, struct wire_call *call, const struct wire_peer *peer, struct mu_view bytes)
{
	struct ctl *c = arg;
	struct ctl_req *req;
	struct mu_view body = {0};
	struct mu_err err = {0};
	int code;

	atomic_fetch_add(&c->n.requests, 1);
	if (answer_key_request(c, call, peer, bytes) || take_munge_note(c, call, peer, bytes))
		return;
	if (atomic_fetch_add(&c->requests, 1) >= CTL_REQUESTS_MAX) {
		atomic_fetch_sub(&c->requests, 1);
		atomic_fetch_add(&c->n.refused_busy, 1);
		refuse_now(call, MU_EBUSY);
		return;
	}
	req = ctl_req_new();
	req->call = call;
	req->received_usec = ctl_mono_usec();
	req->deadline_msec = ctl_mono_msec() + CTL_REQUEST_SEC * 1000;
	code = verify(c, req, peer, bytes, &body, &err);
	if (!code) {
		/* The wire lends its bytes for this call only; the request goes on. */
		req->raw = (struct mu_view){mu_arena_dup(&req->arena, body.data, body.len), body.len};
		req->request = (Mu__Request *)mu_pb_unpack(&mu__request__descriptor, req->raw.data, req->raw.len, &req->arena);
		/* First, because the oldest releases neither encrypt nor bind their requests. */
		if (refuse_old_release(c, req))
			return;
		if (req->who.previous.sign_reply && !req->who.previous.is_protected)
			code = mu_fail(&err, MU_EAUTH, "A request over the network must be encrypted, and bound to its credential");
	}
	if (code) {
		if (!atomic_load(&c->founded)) { /* it knows no node's key yet */
			ctl_req_fail(c, req, MU_ENOTREADY, "This controller is not a member of a cluster yet.");
			return;
		}
		atomic_fetch_add(&c->n.refused_auth, 1);
		err.code = code;
		ctl_enroll_reject(c, req, &err);
		return;
	}
	if (!req->request || req->request->ask_case == MU__REQUEST__ASK__NOT_SET) {
		atomic_fetch_add(&c->n.refused_bad, 1);
		report_node_version(c, req);
		ctl_req_fail(c, req, MU_EPROTO,
			     "The controller cannot decode the request; check that the client and controller "
			     "versions are compatible (the controller has muster " MU_VERSION ")");
		return;
	}
	if (mu_required_check(&req->request->base, &err)) {
		atomic_fetch_add(&c->n.refused_bad, 1);
		ctl_req_fail(c, req, err.code, err.text);
		return;
	}
	if (req->who.is_login_link && !ctl_token_link_allows(req->request)) {
		ctl_req_fail(c, req, MU_EAUTH, "the token is that of a login link; open the link in a browser");
		return;
	}
	struct waiting *w = mu_arena_alloc(&req->arena, sizeof *w);
	*w = (struct waiting){c, req};
	if (req->who.token_user || req->who.as_user)
		ctl_token_identify(c, req, admit, w);
	else
		admit(w);
}

void ctl_edge_configure(struct ctl *c, const Mu__Config *config)
{
	ctl_quota_configure(config);
	if (!c->follow)
		ctl_traffic_configure(config);
	if (c->server)
		ctl_req_quota_set_rooms(wire_server_capacity(c->server));
}

int ctl_edge_open(struct ctl *c, struct mu_err *err)
{
	char local[256], remote[128], address[CTL_ADDRESS_BYTES];
	const char *addresses[2] = {local, remote};

	if (ctl_listen_address(c->conf, c->self, c->self->port, address, err))
		return MU_EINVAL;
	(void)snprintf(local, sizeof local, "ipc://%s", c->socket_path);
	(void)snprintf(remote, sizeof remote, "tcp://%s", address);
	return ctl_edge_listen(c, addresses, 2, err);
}

int ctl_edge_listen(struct ctl *c, const char *const *addresses, size_t count, struct mu_err *err)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf busy = {0};
	int code;

	pack_refusal(MU_EBUSY, &busy);
	const Mu__Config *config = c->st && sch_founded(c->st) ? sch_config(c->st) : c->conf;
	ctl_reset_user_cache(config);
	ctl_edge_configure(c, config);
	if (c->st)
		ctl_groups_follow(c->st, NULL);
	code = wire_server_open(addresses, count, c->keys.has_secret ? c->keys.cluster_secret : NULL, CTL_REQUESTS_MAX,
				(struct mu_view){busy.data, busy.len}, on_request, c, &c->server, err);
	if (code)
		return mu_wrap(err, "Listening for clients on %s%s%s", addresses[0], count > 1 ? " and " : "", count > 1 ? addresses[1] : "");
	ctl_req_quota_set_rooms(wire_server_capacity(c->server));
	if (c->socket_path && chmod(c->socket_path, 0777))
		return mu_fail(err, MU_EIO, "Cannot set the permissions of socket %s: %m.", c->socket_path);
	return 0;
}
