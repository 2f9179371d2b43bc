/* log/ctld/rpc/member.c: controllers among themselves: who is there, membership, levels, digests, and what an operator tells one of them. */
#include "log/shared/setup.h"

#include <signal.h>
#include <stdlib.h>
#include <string.h>

#include "log/ctld/commit/own_event.h"
#include "log/ctld/rpc/asked.h"
#include "log/ctld/rpc/gauges.h"
#include "log/ctld/rpc/join_tokens.h"
#include "log/ctld/rpc/member.h"
#include "log/ctld/rpc/node_checks.h"
#include "log/ctld/rpc/token.h"
#include "log/ctld/rpc/voters.h"
#include "log/ctld/runtime/clock.h"
#include "log/ctld/runtime/post.h"
#include "log/ctld/runtime/quorum.h"
#include "log/ctld/runtime/req.h"
#include "log/ctld/site/removed_users.h"
#include "log/ctld/storage/repair.h"
#include "log/ctld/view/backup.h"
#include "log/ctld/watch/cluster_time.h"
#include "log/ctld/watch/silence.h"
#include "log/os/diag.h"
#include "log/shared/address.h"
#include "proto/base/alloc.h"
#include "proto/base/map.h"
#include "proto/config/conf_net.h"
#include "proto/schema/version.h"

/* ---- being one ---- */
enum { MEMBER_ASK_MSEC = 250, MEMBER_WAIT_MSEC = 1000 };

static void take_word(struct ctl *c, struct mu_view word)
{
	if (word.len != 1 || word.data[0] || atomic_load(&c->removed) || c->role == LOG_LEADER)
		return;
	diag_error("Controller %s was removed from its cluster and redirects clients to the other "
		   "controllers. Stop it, and empty its state directory before adding it again.",
		   c->opt.name);
	atomic_store(&c->removed, true);
	c->all_nodes_dirty = true; /* nodes that wait here for orders */
	c->dirty_from[0] = 0;
}

static void on_word(void *arg, int code, struct mu_view bytes)
{
	struct ctl *c = arg;

	if (!code && !c->leader)
		take_word(c, bytes);
}

/* The log of one that is removed ends before the entry that says so: who hears no leader asks the others. */
void ctl_member_housekeeping(struct ctl *c)
{
	struct log_member m[LOG_MEMBERS_MAX];
	int64_t now = ctl_mono_msec();
	size_t n;

	ctl_member_refresh(c);
	if (c->leader || atomic_load(&c->removed) || !atomic_load(&c->founded) || now - c->member_asked_msec < MEMBER_ASK_MSEC)
		return;
	c->member_asked_msec = now;
	n = log_replica_members(c->replica, m, LOG_MEMBERS_MAX);
	for (size_t i = 0; i < n; i++)
		if (m[i].id != c->replica_id)
			(void)log_replica_call(c->replica, m[i].id, CTL_PEER_MEMBER, (struct mu_view){NULL, 0}, MEMBER_WAIT_MSEC, on_word, c);
}

void ctl_member_from_peer(struct ctl *c, uint64_t from, struct mu_view bytes, struct log_reply_to *reply)
{
	struct log_member m[LOG_MEMBERS_MAX];
	size_t n = log_replica_members(c->replica, m, LOG_MEMBERS_MAX);
	uint8_t word = 0;

	if (!reply) {
		take_word(c, bytes);
		return;
	}
	for (size_t i = 0; i < n; i++)
		word |= m[i].id == from;
	bool knows = n && c->leader && !atomic_load(&c->removed);
	log_replica_answer(c->replica, reply, (struct mu_view){&word, knows ? 1 : 0});
}

/* ---- ping ---- */
void ctl_ping(struct ctl *c, struct ctl_req *req)
{
	Mu__Reply reply = MU__REPLY__INIT;
	Mu__PingReply ping = MU__PING_REPLY__INIT;

	ctl_fill_members(c, req, &ping);
	if (atomic_load(&c->removed) || atomic_load(&c->rebuilding) || !atomic_load(&c->founded)) { /* others know better who belongs to the cluster */
		reply.has_code = 1;
		reply.code = MU_ENOTREADY;
		reply.text = (char *)ctl_member_not(c, &(Mu__Request){.ask_case = MU__REQUEST__ASK_MEMBER});
	}
	if (atomic_load(&c->rebuilding)) /* It may know no members: only its problems count. */
		ping.has_self = 0;
	reply.answer_case = MU__REPLY__ANSWER_PING;
	reply.ping = &ping;
	ctl_req_answer(c, req, &reply);
}

/* ---- membership ---- */
struct member_op {
	struct ctl *ctl;
	struct ctl_req *req;
	uint64_t removes; /* that replica; 0: it does something else */
};

static void on_member(void *arg, int code, uint64_t pos)
{
	struct member_op *op = arg;
	uint8_t word = 0;

	(void)pos;
	if (!code && op->removes)
		(void)log_replica_send(op->ctl->replica, op->removes, CTL_PEER_MEMBER, (struct mu_view){&word, sizeof word});
	ctl_req_fail(op->ctl, op->req, code,
		     code == MU_EUNKNOWN ? "The leader changed, so the outcome is unknown; check `muster controller list`." : NULL);
	free(op);
}

/* voters.c promotes it when it has caught up. */
static void on_added(void *arg, int code, uint64_t pos)
{
	struct member_op *op = arg;
	struct ctl *c = op->ctl;

	(void)pos;
	struct mu_err err = {0};

	if (code == MU_ECONNECT)
		(void)mu_fail(&err, code,
			      "No controller responds at that address; start its musterd with an empty state "
			      "directory, then add it.");
	ctl_req_fail(c, op->req, code, code == MU_ECONNECT ? err.text : code ? NULL : "");
	free(op);
}

static uint64_t member_by_name(struct ctl *c, const char *name)
{
	struct log_member m[LOG_MEMBERS_MAX];
	size_t n = log_replica_members(c->replica, m, LOG_MEMBERS_MAX);

	for (size_t i = 0; i < n; i++)
		if (name && !strcmp(m[i].name, name))
			return m[i].id;
	return 0;
}

/* Name and peer address of the controller to add; the address comes from SlurmctldHost when the request gives none. */
static int new_member(const struct ctl *c, const Mu__MemberAsk *ask, struct log_member *ret, struct mu_err *err)
{
	const Mu__Config *held = sch_config(c->st);

	if (!ask->name || !*ask->name)
		return mu_fail(err, MU_EINVAL, "No controller specified; give its name as in SlurmctldHost.");
	(void)snprintf(ret->name, sizeof ret->name, "%s", ask->name);
	if (ask->address && *ask->address) {
		(void)snprintf(ret->address, sizeof ret->address, "%s", ask->address);
		return 0;
	}
	for (unsigned k = 0; k < 2; k++) {
		const Mu__ControllerConf *listed = mu_conf_controller(k ? c->conf : held, ask->name);

		if (listed)
			return ctl_peer_address(c->conf, listed, ret->address, err);
	}
	return mu_fail(err, MU_ENOENT,
		       "%s is not listed in SlurmctldHost; specify its address (ip:peerport) as well.",
		       ask->name);
}

static void confirm(struct ctl *c, struct ctl_req *req, const char *what)
{
	if (!strcmp(what, "outage"))
		ctl_silence_confirm(c, req);
	else if (!strcmp(what, "clock"))
		ctl_cluster_time_confirm(c, req);
	else if (!strcmp(what, "removals"))
		ctl_removed_users_confirm(c, req);
	else
		ctl_req_fail(c, req, MU_EINVAL,
			     mu_arena_printf(&req->arena, "Cannot confirm \"%.40s\"; expected outage, clock or removals.", what));
}

void ctl_member(struct ctl *c, struct ctl_req *req)
{
	const Mu__MemberAsk *ask = req->request->member;
	struct member_op *op;
	struct mu_err err = {0};
	uint64_t id = ask->replica ? ask->replica : member_by_name(c, ask->name);
	const char *verb = ask->verb ? ask->verb : "list";
	int code;

	if (!strcmp(verb, "list")) {
		ctl_ping(c, req);
		return;
	}
	ctl_asked(c, req, !req->author->operator_);
	if (!req->author->operator_) {
		ctl_req_fail(c, req, MU_EPERM, NULL);
		return;
	}
	if (!strcmp(verb, "confirm")) {
		confirm(c, req, ask->name ? ask->name : "");
		return;
	}
	struct log_member named = ctl_member_by_id(c, id);
	if (!strcmp(verb, "promote") && named.voter) { /* the leader may have done it by itself */
		ctl_req_fail(c, req, 0, NULL);
		return;
	}
	op = mu_calloc(1, sizeof *op);
	op->ctl = c;
	op->req = req;
	if (!id && ask->name && *ask->name && strcmp(verb, "add")) {
		code =
		    mu_fail(&err, MU_ENOENT,
			    "%s is not a member of this cluster; see `muster controller list`.", ask->name);
	} else if (!strcmp(verb, "add")) {
		struct log_member m = {.id = ask->replica, .voter = false};

		code = new_member(c, ask, &m, &err);
		if (!code)
			code = log_replica_add(c->replica, &m, on_added, op, &err);
	} else if (!strcmp(verb, "promote")) {
		code = log_replica_promote(c->replica, id, on_member, op, &err);
	} else if (!strcmp(verb, "remove")) {
		op->removes = id;
		code = ctl_repair_check_removal(c, &named, &err);
		if (!code)
			code = log_replica_remove(c->replica, id, on_member, op, &err);
	} else if (!strcmp(verb, "transfer") && named.id && !named.voter) {
		code = mu_fail(&err, MU_EINVAL,
			       "%s cannot take over because it is not a voter; it becomes one when a third controller or "
			       "a tie-breaker has joined (`muster controller join --tie-breaker`).",
			       named.name);
	} else if (!strcmp(verb, "transfer") && named.id && ctl_is_tie_breaker(c, &named)) {
		code = mu_fail(&err, MU_EINVAL, "%s is a tie-breaker, which does not lead; name another controller.", named.name);
	} else if (!strcmp(verb, "transfer") && id == c->replica_id && c->role == LOG_LEADER) {
		free(op); /* it leads already */
		ctl_req_fail(c, req, 0, NULL);
		return;
	} else if (!strcmp(verb, "transfer") && named.id && ctl_peer_of(c, id)->repairing) {
		/* The attempt would suspend confirmed reads, without which the repair cannot end. */
		code = mu_fail(&err, MU_ENOTREADY, "%s is repairing its storage; wait for that, or name another controller.",
			       named.name);
	} else if (!strcmp(verb, "transfer")) {
		code = log_replica_transfer(c->replica, id, on_member, op, &err);
	} else {
		code = mu_fail(
		    &err, MU_EINVAL,
		    "Unknown controller command \"%s\"; expected add, promote, remove, transfer or list.",
		    verb);
	}
	if (!code)
		return;
	free(op);
	if (code == MU_EBUSY) /* such as the promotion that follows a join */
		ctl_req_busy(c, req, 0, err.text);
	else
		ctl_req_fail(c, req, code, err.text);
}

/* ---- control of this one controller ---- */
void ctl_control(struct ctl *c, struct ctl_req *req)
{
	const Mu__ControlAsk *ask = req->request->control;
	const char *verb = ask->verb ? ask->verb : "", *arg = ask->arg ? ask->arg : "";
	enum diag_level level;

	if (ctl_token_is_request(req)) {
		ctl_token_answer(c, req, ctl_asked);
		return;
	}
	if (req->author->operator_ && !strcmp(verb, "check-nodes")) { /* It changes nothing, and is repeated. */
		ctl_node_checks_ask(c, req);
		return;
	}
	if (req->author->operator_ && !strcmp(verb, "keys-saved")) { /* Its backup is in the audit trail already. */
		ctl_backup_note_keys(c, req);
		return;
	}
	ctl_asked(c, req, !req->author->operator_);
	if (!req->author->operator_) {
		ctl_req_fail(c, req, MU_EPERM, NULL);
	} else if (!strcmp(verb, "setdebug")) {
		if (diag_level_parse(arg, &level)) {
			ctl_req_fail(c, req, MU_EINVAL,
				     "Invalid debug level; expected quiet, fatal, error, info, verbose, "
				     "debug, debug2 ... debug5 or 0-9.");
			return;
		}
		diag_set_level(level);
		diag_info("Debug level set to %s by %s.", arg, req->author->user ? req->author->user : "?");
		ctl_req_fail(c, req, 0, NULL);
	} else if (!strcmp(verb, "setdebugflags")) {
		if (diag_set_flags(arg))
			ctl_req_fail(c, req, MU_EINVAL, "Unknown debug flag; see musterd(8).");
		else
			ctl_req_fail(c, req, 0, NULL);
	} else if (!strcmp(verb, "reset_statistics")) {
		ctl_diag_reset(c);
		ctl_req_fail(c, req, 0, NULL);
	} else if (!strcmp(verb, "taken")) { /* An offline verb takes something out. */
		diag_info("%.1000s, requested by %s.", arg, req->author->user ? req->author->user : "?");
		ctl_req_fail(c, req, 0, NULL);
	} else if (!strcmp(verb, "revoke-join-tokens")) {
		ctl_req_fail(c, req, 0,
			     mu_arena_printf(&req->arena, "%s: join tokens revoked: %u", c->opt.name, ctl_join_tokens_revoke()));
	} else if (!strcmp(verb, "backup")) {
		ctl_backup(c, req);
	} else if (!strcmp(verb, "shutdown")) {
		ctl_req_fail(c, req, 0, NULL);
		raise(SIGTERM);
	} else {
		ctl_req_fail(c, req, MU_EINVAL, "The controller does not support this control command.");
	}
}

/* ---- digests ---- */
void ctl_digest_ask(struct ctl *c, struct ctl_req *req)
{
	Mu__Reply reply = MU__REPLY__INIT;
	Mu__DigestReply d = MU__DIGEST_REPLY__INIT;
	struct mu_hash digest;

	sch_digest(c->st, &digest);
	d.has_pos = d.has_digest = d.has_chain = d.has_replica = d.has_level = 1;
	d.pos = sch_pos(c->st);
	d.digest.data = digest.b;
	d.digest.len = sizeof digest.b;
	d.chain.data = c->chain.b;
	d.chain.len = sizeof c->chain.b;
	d.replica = c->replica_id;
	d.level = sch_level(c->st);
	reply.answer_case = MU__REPLY__ANSWER_DIGEST;
	reply.digest = &d;
	ctl_req_answer(c, req, &reply);
}

/* What the controllers said of one announced position. */
struct said {
	uint64_t pos;
	struct {
		uint64_t id;
		struct mu_hash digest, chain;
	} by[LOG_MEMBERS_MAX];
	unsigned n;
};
static struct said *said_of(uint64_t pos)
{
	static struct said ring[8];
	struct said *s = &ring[(pos / CTL_DIGEST_EVERY) % 8];

	if (s->pos != pos)
		*s = (struct said){.pos = pos};
	return s;
}

static void compare(struct ctl *c, const struct said *s)
{
	struct log_member m[LOG_MEMBERS_MAX];
	size_t members = log_replica_members(c->replica, m, LOG_MEMBERS_MAX), voters = 0;
	int mine = -1;
	unsigned like_me = 0, best = 0;

	for (size_t i = 0; i < members; i++)
		voters += m[i].voter;
	for (unsigned i = 0; i < s->n; i++)
		if (s->by[i].id == c->replica_id)
			mine = (int)i;
	if (mine < 0)
		return;
	for (unsigned i = 0; i < s->n; i++) {
		unsigned same = 0;

		for (unsigned j = 0; j < s->n; j++)
			same += !memcmp(&s->by[i].digest, &s->by[j].digest, 32) && !memcmp(&s->by[i].chain, &s->by[j].chain, 32);
		if ((int)i == mine)
			like_me = same;
		if (same > best)
			best = same;
	}
	if (like_me == s->n || like_me * 2 > voters)
		return;
	if (best * 2 > voters)
		diag_fatal("At position %llu this controller's state differs from the majority's; remove it "
			   "and add it again with an empty state directory.",
			   (unsigned long long)s->pos);
	if (s->n == voters && !c->suspect) {
		diag_error("At position %llu no majority of controllers agrees on the cluster state; "
			   "requests are rejected, running jobs continue.",
			   (unsigned long long)s->pos);
		c->suspect = true;
	}
}

static void said_add(struct ctl *c, uint64_t pos, uint64_t id, const uint8_t *digest, const uint8_t *chain)
{
	struct said *s = said_of(pos);

	for (unsigned i = 0; i < s->n; i++)
		if (s->by[i].id == id)
			return;
	if (s->n == LOG_MEMBERS_MAX)
		return;
	s->by[s->n].id = id;
	memcpy(s->by[s->n].digest.b, digest, 32);
	memcpy(s->by[s->n].chain.b, chain, 32);
	s->n++;
	compare(c, s);
}

void ctl_digest_check(struct ctl *c, uint64_t pos)
{
	/* The only voter applies its log while its replica is still being opened. */
	if (!c->replica)
		return;
	uint8_t bytes[8 + 32 + 32];
	struct mu_hash digest;

	sch_digest(c->st, &digest);
	mu_put_be64(bytes, pos);
	memcpy(bytes + 8, digest.b, 32);
	memcpy(bytes + 40, c->chain.b, 32);
	ctl_peers_send(c, CTL_PEER_DIGEST, (struct mu_view){bytes, sizeof bytes});
	said_add(c, pos, c->replica_id, digest.b, c->chain.b);
	if (c->leader_ready) { /* for the record: offline replay compares with it */
		Mu__Event event = MU__EVENT__INIT;
		Mu__DigestAnnounced d = MU__DIGEST_ANNOUNCED__INIT;

		event.kind_case = MU__EVENT__KIND_DIGEST_ANNOUNCED;
		event.digest_announced = &d;
		d.has_pos = d.has_chain = d.has_digest = 1;
		d.pos = pos;
		d.chain = (ProtobufCBinaryData){32, c->chain.b};
		d.digest = (ProtobufCBinaryData){32, digest.b};
		ctl_propose_observed(c, &event);
	}
}

void ctl_digest_from_peer(struct ctl *c, uint64_t from, struct mu_view bytes)
{
	uint64_t pos;

	if (bytes.len != 8 + 32 + 32)
		return;
	pos = mu_get_be64(bytes.data);
	if (pos % CTL_DIGEST_EVERY || pos + 8 * CTL_DIGEST_EVERY < sch_pos(c->st))
		return;
	said_add(c, pos, from, bytes.data + 8, bytes.data + 40);
}
