/* log/raft/replica_peers.c: the other controllers: connections, Raft messages, applications' messages.
 *
 * Raft messages do not use libraft's network layer: it has no proof of identity, no bound on what waits for a
 * slow peer, and one stream for everything. Here each peer has two connections of ours, one for Raft and
 * pings and one for the applications' messages. */
#include <assert.h>
#include <inttypes.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "log/raft/guard_election.h"
#include "log/raft/replica_int.h"
#include "log/raft/rpc.h"

/* A send of libraft's on its way. */
struct replica_send {
	struct replica_send *next;
	struct log_replica *r;
	struct raft_io_send *req;
	raft_io_send_cb cb;
	bool failed; /* to be called back by replica_sends_done */
};

struct log_reply_to {
	uint64_t connection, call;
};

/* ---- the list ---- */

struct replica_peer *replica_peer_by_id(const struct log_replica *r, uint64_t id)
{
	for (struct replica_peer *p = r->peers; p; p = p->next)
		if (id && p->id == id)
			return p;
	return NULL;
}

struct replica_peer *replica_peer_add(struct log_replica *r, uint64_t id, const char *address,
				      const char *name)
{
	struct replica_peer *p = calloc(1, sizeof *p);
	if (!p)
		abort();
	p->r = r;
	p->id = id;
	p->trusts_lease = true; /* until a message of it shows otherwise */
	snprintf(p->address, sizeof p->address, "%.63s", address);
	snprintf(p->name, sizeof p->name, "%.63s", name);
	p->used_msec = replica_now_msec(r);
	p->next = r->peers;
	r->peers = p;
	p->talk = transport_link_open(r->transport, p->address, id, TRANSPORT_TALK, p);
	if (id)
		p->raft = transport_link_open(r->transport, p->address, id, TRANSPORT_RAFT, p);
	return p;
}

void replica_peer_drop(struct replica_peer *peer)
{
	struct log_replica *r = peer->r;
	for (struct replica_peer **p = &r->peers; *p; p = &(*p)->next) {
		if (*p != peer)
			continue;
		*p = peer->next;
		break;
	}
	replica_calls_fail(r, peer, MU_ECONNECT);
	transport_link_close(peer->raft);
	transport_link_close(peer->talk);
	free(peer);
}

static bool heard_lately(const struct replica_peer *p)
{
	return p->heard_msec && replica_now_msec(p->r) - p->heard_msec < p->r->config.election_msec;
}

bool log_replica_peer_up(const struct log_replica *r, uint64_t id)
{
	const struct replica_peer *p = replica_peer_by_id(r, id);
	/* Being heard is not enough: our messages to it need our own connection. */
	return id == r->self.id || (p && heard_lately(p) && p->raft && transport_link_peer(p->raft));
}

bool replica_is_up(const struct log_replica *r, uint64_t id)
{
	return log_replica_peer_up(r, id);
}

const struct raft_configuration *replica_membership(const struct log_replica *r)
{
	static const struct raft_configuration unknown;
	const struct raft_configuration *c = &r->raft.configuration;
	for (unsigned i = 0; r->raft_open && i < c->n; i++)
		if (c->servers[i].id == r->self.id)
			return c;
	return &unknown;
}

const struct raft_server *replica_member(const struct log_replica *r, uint64_t id)
{
	const struct raft_configuration *c = replica_membership(r);
	for (unsigned i = 0; i < c->n; i++)
		if (c->servers[i].id == id)
			return &c->servers[i];
	return NULL;
}

bool log_replica_is_member(const struct log_replica *r)
{
	return replica_membership(r)->n > 0;
}

bool log_replica_quorum(const struct log_replica *r, unsigned *ret_voters, unsigned *ret_up)
{
	const struct raft_configuration *c = replica_membership(r);
	*ret_voters = *ret_up = 0;
	for (unsigned i = 0; i < c->n; i++) {
		*ret_voters += c->servers[i].role == RAFT_VOTER;
		*ret_up += c->servers[i].role == RAFT_VOTER && replica_is_up(r, c->servers[i].id);
	}
	return *ret_up > *ret_voters / 2 || (r->leader && r->leader != r->self.id && replica_is_up(r, r->leader));
}

/* ---- who may speak ---- */

static void tell_self(void *arg, struct peer_identity *ret)
{
	struct log_replica *r = arg;
	memcpy(ret->cluster, r->self.cluster, 16);
	ret->generation = r->self.generation;
	ret->id = r->self.id;
	char address[64];
	replica_split(r->own_address, address, ret->name);
	for (unsigned i = 0; r->raft_open && i < r->raft.configuration.n; i++) {
		char name[64];
		if (r->raft.configuration.servers[i].id == r->self.id) /* as the other members know it */
			replica_locate(r, r->raft.configuration.servers[i].address, address, name);
	}
	memcpy(ret->address, address, sizeof address);
}

/* A replica with an empty log that waits to be added learns its cluster from the first member that speaks
 * Raft to it. */
static bool adopt(struct log_replica *r, const struct peer_identity *peer)
{
	if (r->phase != REPLICA_RUNNING || r->self.joined || r->raft.current_term)
		return false;
	memcpy(r->self.cluster, peer->cluster, 16);
	r->self.generation = peer->generation;
	replica_store(r);
	r->reset_links = true;
	replica_say(r, "joining the cluster of replica %" PRIu64 " (%s)", peer->id, peer->name);
	return true;
}

/* A proven controller of a later generation: the operator gave our majority up, so we must not lead it any more, now or after a
 * restart. */
static void leave_for_good(struct log_replica *r, const struct peer_identity *peer)
{
	r->self.shut_out = peer->generation;
	replica_store(r);
	replica_fatal(r,
		      "Generation %" PRIu64 " of this cluster (%s at %s) has replaced generation %" PRIu64
		      ", to which this controller belongs; empty its directory and add it again.",
		      peer->generation, peer->name, peer->address, r->self.generation);
}

static bool admit(void *arg, const struct peer_identity *peer, uint64_t expected, bool incoming)
{
	struct log_replica *r = arg;
	bool same = !memcmp(peer->cluster, r->self.cluster, 16);
	bool talk = peer->purpose == TRANSPORT_TALK;
	if (same && !log_identity_is_zero(peer->cluster) && peer->generation > r->self.generation) {
		leave_for_good(r, peer);
		return false;
	}
	bool unexpected = expected && peer->id != expected;
	/* A removed member is dialed for a little longer, and its replacement may answer. That needs no advice. */
	if (unexpected && expected != r->job.id && !replica_member(r, expected))
		return false;
	if (peer->id == r->self.id) {
		replica_say(
		    r,
		    "ignoring another controller (%s at %s) that uses this controller's replica id %" PRIu64
		    ": was a data directory copied?",
		    peer->name, peer->address, peer->id);
		return false;
	}
	if (unexpected) {
		replica_say(r,
			    "found replica %" PRIu64 " (%s) at %s instead of replica %" PRIu64
			    ": its disk was replaced; remove the old controller and add the new one",
			    peer->id, peer->name, peer->address, expected);
		return false;
	}
	if (same && peer->generation == r->self.generation)
		return true;
	if (same) {
		replica_say(r,
			    "replica %" PRIu64 " (%s) belongs to generation %" PRIu64
			    " of this cluster, this one to %" PRIu64
			    ": after a recovery the others must be emptied and added again",
			    peer->id, peer->name, peer->generation, r->self.generation);
		return false;
	}
	if (log_identity_is_zero(peer->cluster))
		return talk || !incoming; /* founding, or one that we add */
	if (log_identity_is_zero(r->self.cluster))
		return talk || (incoming && adopt(r, peer));
	replica_say(r, "replica %" PRIu64 " (%s at %s) belongs to another cluster", peer->id, peer->name,
		    peer->address);
	return false;
}

static void link_changed(void *arg, struct transport_link *link, bool up)
{
	struct log_replica *r = arg;
	struct replica_peer *p = transport_link_arg(link);
	if (up) {
		const struct peer_identity *who = transport_link_peer(link);
		p->answer_id = who->id;
		p->heard_msec = replica_now_msec(r);
		if (!p->name[0])
			snprintf(p->name, sizeof p->name, "%s", who->name);
	} else if (link == p->talk) {
		p->answer_id = 0;
		p->answered_msec = 0;
		replica_calls_fail(r, p, MU_ECONNECT);
	}
}

static void peer_ended(void *arg, struct transport_link *link)
{
	struct log_replica *r = arg;
	struct replica_peer *p = transport_link_arg(link);
	if (link == p->raft && !p->trusts_lease && r->raft_open && r->phase == REPLICA_RUNNING)
		log_guard_server_ended(r->guard, p->id);
}

/* ---- Raft messages ---- */

static void send_ended(void *arg, bool good)
{
	struct replica_send *s = arg;
	struct log_replica *r = s->r;
	for (struct replica_send **p = &r->sends; *p; p = &(*p)->next) {
		if (*p != s)
			continue;
		*p = s->next;
		if (r->sends_tail == &s->next)
			r->sends_tail = p;
		break;
	}
	if (s->cb)
		s->cb(s->req, good ? 0 : RAFT_NOCONNECTION);
	free(s);
}

void replica_sends_done(struct log_replica *r, int status)
{
	bool all = status == RAFT_CANCELED;
	for (struct replica_send *s = r->sends, *next; s; s = next) {
		next = s->next;
		if (!s->failed && !all)
			continue;
		raft_io_send_cb cb = s->cb;
		struct raft_io_send *req = s->req;
		bool failed = s->failed;
		s->cb = NULL;
		if (failed)
			send_ended(s, false);
		if (cb)
			cb(req, status);
	}
}

int replica_raft_send(struct raft_io *io, struct raft_io_send *req, const struct raft_message *m,
		      raft_io_send_cb cb)
{
	struct raft *raft = io->data;
	struct log_replica *r = (struct log_replica *)((char *)raft - offsetof(struct log_replica, raft));
	struct mu_buf bytes MU_CLEANUP(mu_buf_free) = {0};
	struct replica_peer *p = replica_peer_by_id(r, m->server_id);
	struct replica_send *s = calloc(1, sizeof *s);
	if (!s)
		abort();
	*s = (struct replica_send){.r = r, .req = req, .cb = cb};
	*r->sends_tail = s;
	r->sends_tail = &s->next;
	req->cb = cb;
	if (!p && m->server_address) { /* a leader or candidate that our configuration does not know yet */
		char address[64], name[64];
		replica_locate(r, m->server_address, address, name);
		p = replica_peer_add(r, m->server_id, address, name);
	}
	int rv = MU_ECONNECT;
	if (p) {
		p->used_msec = replica_now_msec(r);
		rv = rpc_encode(m, &bytes);
		if (!rv && p->raft)
			rv = transport_link_send(p->raft, m->type, 0, 0,
						 (struct mu_view){bytes.data, bytes.len}, send_ended, s);
	}
	if (rv) {
		s->failed = true; /* told later: the library does not expect it before we return */
		replica_later(r);
	}
	return 0;
}

static void receive_raft(struct log_replica *r, const struct transport_from *from, uint16_t kind,
			 struct mu_view bytes)
{
	struct raft_message m;
	char composed[REPLICA_ADDRESS];
	if (!r->raft_open || r->phase == REPLICA_FOUNDING || memcmp(from->peer.cluster, r->self.cluster, 16))
		return;
	if (rpc_decode(kind, bytes, &m)) {
		replica_say(r, "replica %" PRIu64 " (%s) sent a malformed message", from->peer.id,
			    from->peer.name);
		return;
	}
	replica_compose(composed, from->peer.address, from->peer.name);
	m.server_id = from->peer.id;
	m.server_address = composed;
	log_guard_receive(r->guard, &m);
}

/* ---- applications' messages ---- */

void replica_calls_fail(struct log_replica *r, struct replica_peer *peer, int code)
{
	struct replica_call **p = &r->calls;
	while (*p) {
		struct replica_call *c = *p;
		if (peer && c->peer != peer) {
			p = &c->next;
			continue;
		}
		*p = c->next;
		r->call_count--;
		c->cb(c->arg, code, (struct mu_view){NULL, 0});
		free(c);
		p = &r->calls; /* the callback may have changed the list */
	}
}

static void time_out_calls(struct log_replica *r)
{
	uint64_t now = replica_now_msec(r);
	struct replica_call **p = &r->calls;
	while (*p) {
		struct replica_call *c = *p;
		if (now < c->deadline_msec) {
			p = &c->next;
			continue;
		}
		*p = c->next;
		r->call_count--;
		c->cb(c->arg, MU_ETIMEOUT, (struct mu_view){NULL, 0});
		free(c);
		p = &r->calls;
	}
}

static void take_answer(struct log_replica *r, uint64_t number, struct mu_view bytes)
{
	for (struct replica_call **p = &r->calls; *p; p = &(*p)->next) {
		struct replica_call *c = *p;
		if (c->number != number)
			continue;
		*p = c->next;
		r->call_count--;
		c->cb(c->arg, 0, bytes);
		free(c);
		return;
	}
}

int replica_peer_call(struct replica_peer *p, uint16_t kind, struct mu_view bytes, unsigned timeout_msec,
		      log_answered cb, void *arg)
{
	struct log_replica *r = p->r;
	if (r->call_count >= REPLICA_CALLS_MAX)
		return MU_EBUSY;
	uint64_t number = ++r->call_number;
	int rv = transport_link_send(p->talk, kind, REPLICA_ASK, number, bytes, NULL, NULL);
	if (rv)
		return rv;
	struct replica_call *c = calloc(1, sizeof *c);
	if (!c)
		abort();
	*c = (struct replica_call){.next = r->calls,
				   .peer = p,
				   .number = number,
				   .deadline_msec = replica_now_msec(r) + timeout_msec,
				   .cb = cb,
				   .arg = arg};
	r->calls = c;
	r->call_count++;
	return 0;
}

int log_replica_send(struct log_replica *r, uint64_t to, uint16_t kind, struct mu_view bytes)
{
	struct replica_peer *p = replica_peer_by_id(r, to);
	assert(kind < REPLICA_OWN_KINDS);
	return p ? transport_link_send(p->talk, kind, 0, 0, bytes, NULL, NULL) : MU_ECONNECT;
}

int log_replica_call(struct log_replica *r, uint64_t to, uint16_t kind, struct mu_view bytes,
		     unsigned timeout_msec, log_answered cb, void *arg)
{
	struct replica_peer *p = replica_peer_by_id(r, to);
	assert(kind < REPLICA_OWN_KINDS);
	return p ? replica_peer_call(p, kind, bytes, timeout_msec, cb, arg) : MU_ECONNECT;
}

void log_replica_answer(struct log_replica *r, struct log_reply_to *reply, struct mu_view bytes)
{
	if (r->transport)
		transport_answer(r->transport, reply->connection, 0, REPLICA_ANSWER, reply->call, bytes);
	free(reply);
}

static void receive_talk(struct log_replica *r, const struct transport_from *from, uint16_t kind,
			 uint16_t flags, uint64_t call, struct mu_view bytes)
{
	/* An empty replica may join a cluster that is being upgraded, but founds none with 0.7.0. */
	if (kind == REPLICA_FOUND && from->previous && !(flags & REPLICA_ANSWER) && r->phase == REPLICA_FOUNDING)
		return;
	if (kind == REPLICA_FOUND && from->previous && (flags & REPLICA_ANSWER) && log_identity_is_zero(from->peer.cluster)) {
		replica_say(r, "controller %s runs 0.7.0; upgrade it, because a new cluster speaks only TLS", from->peer.name);
		return;
	}
	if (flags & REPLICA_ANSWER) {
		take_answer(r, call, bytes);
		return;
	}
	if (kind == REPLICA_FOUND) {
		struct mu_buf out MU_CLEANUP(mu_buf_free) = {0};
		replica_found_answer(r, bytes, &out);
		transport_answer(r->transport, from->connection, kind, REPLICA_ANSWER, call,
				 (struct mu_view){out.data, out.len});
		return;
	}
	if (kind >= REPLICA_OWN_KINDS || memcmp(from->peer.cluster, r->self.cluster, 16) ||
	    !r->config.hooks.message)
		return;
	struct log_reply_to *reply = NULL;
	if (flags & REPLICA_ASK) {
		reply = calloc(1, sizeof *reply);
		if (!reply)
			abort();
		*reply = (struct log_reply_to){from->connection, call};
	}
	r->config.hooks.message(r->config.arg, from->peer.id, kind, bytes, reply);
}

static void received(void *arg, const struct transport_from *from, uint16_t kind, uint16_t flags,
		     uint64_t call, struct mu_view bytes)
{
	struct log_replica *r = arg;
	struct replica_peer *p = replica_peer_by_id(r, from->peer.id);
	if (r->phase == REPLICA_CLOSING)
		return;
	if (p)
		p->heard_msec = replica_now_msec(r);
	if (p && from->peer.purpose == TRANSPORT_RAFT && kind != REPLICA_PING)
		p->trusts_lease = from->previous;
	if (from->peer.purpose == TRANSPORT_TALK)
		receive_talk(r, from, kind, flags, call, bytes);
	else if (kind != REPLICA_PING)
		receive_raft(r, from, kind, bytes);
	else if (flags & REPLICA_ASK)
		replica_ping_answer(r, from, call);
	else
		replica_ping_answered(r, from->peer.id, call, bytes);
}

/* ---- upkeep ---- */

/* Members are peers; others stay only while they are spoken to. */
static void follow_configuration(struct log_replica *r)
{
	const struct raft_configuration *c = replica_membership(r);
	uint64_t now = replica_now_msec(r);
	for (unsigned i = 0; i < c->n; i++) {
		char address[64], name[64];
		if (c->servers[i].id == r->self.id)
			continue;
		struct replica_peer *p = replica_peer_by_id(r, c->servers[i].id);
		replica_locate(r, c->servers[i].address, address, name);
		if (p && strcmp(p->address, address)) {
			replica_peer_drop(p);
			p = NULL;
		}
		if (!p)
			p = replica_peer_add(r, c->servers[i].id, address, name);
		p->used_msec = now;
	}
	for (struct replica_peer *p = r->peers, *next; p; p = next) {
		next = p->next;
		if (r->phase == REPLICA_FOUNDING || p == r->job.candidate || replica_member(r, p->id))
			continue;
		if (now - p->used_msec > REPLICA_FOREIGN_MSEC || !p->id)
			replica_peer_drop(p);
	}
}

void replica_peers_tick(struct log_replica *r)
{
	/* Handshakes carry the cluster's id: once we have one, everybody has to hear it. */
	if (r->reset_links) {
		r->reset_links = false;
		transport_reset(r->transport);
	}
	follow_configuration(r);
	time_out_calls(r);
	replica_ping_tick(r);
}

/* Requests that were forwarded to a leader that has fallen silent go to its successor without their time-out. */
void replica_peers_follow_leader(struct log_replica *r, uint64_t id)
{
	struct replica_peer *last = replica_peer_by_id(r, r->last_leader);
	if (!id)
		return;
	r->last_leader = id;
	if (last && last->id != id && !heard_lately(last))
		replica_calls_fail(r, last, MU_ECONNECT);
}

static void transport_says(void *arg, const char *sentence)
{
	replica_say(arg, "%s", sentence);
}

static bool allows_previous_protocol(void *arg)
{
	const struct log_replica *r = arg;
	return !r->has_founded && r->config.hooks.allows_previous_protocol &&
	       r->config.hooks.allows_previous_protocol(r->config.arg);
}

int replica_peers_open(struct log_replica *r, struct mu_err *err)
{
	struct transport_config c = {.loop = r->config.loop,
				     .listen = r->listen,
				     .family = r->config.family,
				     .secret = r->config.cluster_secret,
				     .allows_previous_protocol = allows_previous_protocol,
				     .self = tell_self,
				     .admit = admit,
				     .received = received,
				     .link_changed = link_changed,
				     .peer_ended = peer_ended,
				     .say = transport_says,
				     .arg = r};
	return transport_open(&c, &r->transport, err);
}

void replica_peers_free(struct log_replica *r)
{
	while (r->peers) {
		struct replica_peer *next = r->peers->next;
		free(r->peers);
		r->peers = next;
	}
	while (r->sends) {
		struct replica_send *next = r->sends->next;
		free(r->sends);
		r->sends = next;
	}
}
