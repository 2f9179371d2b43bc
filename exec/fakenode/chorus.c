/* exec/fakenode/chorus.c: see chorus.h. The framing is that of log/net/wire.h: one request and its one answer at a time on
 * each connection. */
#include "exec/fakenode/chorus.h"

#include <arpa/inet.h>
#include <errno.h>
#include <netinet/tcp.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/random.h>
#include <sys/socket.h>
#include <unistd.h>

#include "log/auth/seed.h"
#include "log/os/clock.h"
#include "proto/base/map.h"
#include "proto/schema/pb.h"
#include "proto/schema/request.h"

enum { NOTHING, CONNECTING, SHAKING_HANDS, ASKING };
enum { BACK_OFF_MSEC = 1000, SWEEP_USEC = 50000, EVENTS = 256, PAGE = 65536, HELLO = 8, HEAD = 12 };

int chorus_open(struct chorus *c, const Mu__Config *conf, struct mu_err *err)
{
	for (size_t i = 0; i < conf->n_controller && c->controllers < CHORUS_CONTROLLERS; i++) {
		struct sockaddr_in *a = &c->controller[c->controllers];

		a->sin_family = AF_INET;
		a->sin_port = htons((uint16_t)conf->controller[i]->port);
		if (inet_pton(AF_INET, conf->controller[i]->addr, &a->sin_addr) == 1)
			c->controllers++;
	}
	if (!c->controllers)
		return mu_fail(err, MU_EINVAL, "no controller has a numeric IPv4 address");
	c->epoll = epoll_create1(EPOLL_CLOEXEC);
	return c->epoll < 0 ? mu_fail(err, MU_EIO, "cannot create an epoll instance: %s", strerror(errno))
			    : 0;
}

void chorus_key(struct chorus_voice *v, const uint8_t *seed, size_t len)
{
	auth_seed_key(seed, len, v->name, v->secret, v->public_key);
	v->fd = -1;
}

void chorus_id(Mu__Request *r, Mu__RequestId *id, uint8_t nonce[16])
{
	if (getrandom(nonce, 16, 0) != 16)
		abort();
	id->has_birth_usec = id->has_nonce = 1;
	id->birth_usec = clock_wall_usec();
	id->nonce = (ProtobufCBinaryData){16, nonce};
	r->id = id;
}

static void rest(struct chorus_voice *v)
{
	v->phase = NOTHING;
	v->not_before_usec = clock_mono_usec() + BACK_OFF_MSEC * 1000;
}

static void disconnect(struct chorus_voice *v)
{
	if (v->fd >= 0)
		close(v->fd);
	v->fd = -1;
	v->greeted = false;
	v->tls = tls_free(v->tls);
	mu_buf_reset(&v->in);
	mu_buf_reset(&v->out);
	v->out_at = 0;
}

static void hang_up(struct chorus *c, struct chorus_voice *v, const char *why)
{
	disconnect(v);
	v->at = (v->at + 1) % (unsigned)c->controllers;
	rest(v);
	if (c->broke)
		c->broke(c->arg, v, why);
}

static void watch(struct chorus *c, struct chorus_voice *v, int op)
{
	bool writes = v->out_at < v->out.len || v->phase == CONNECTING;
	struct epoll_event e = {.events = EPOLLIN | (writes ? EPOLLOUT : 0), .data.ptr = v};

	if (op == EPOLL_CTL_ADD || writes != v->watches_writes)
		epoll_ctl(c->epoll, op, v->fd, &e);
	v->watches_writes = writes;
}

static void dial(struct chorus *c, struct chorus_voice *v)
{
	int one = 1;

	v->fd = socket(AF_INET, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
	if (v->fd >= 0)
		setsockopt(v->fd, IPPROTO_TCP, TCP_NODELAY, &one, sizeof one);
	if (v->fd < 0 || (connect(v->fd, (struct sockaddr *)&c->controller[v->at], sizeof c->controller[0]) &&
			  errno != EINPROGRESS)) {
		c->broken++;
		hang_up(c, v, strerror(errno));
		return;
	}
	v->phase = CONNECTING;
	v->asked_usec = clock_mono_usec();
	watch(c, v, EPOLL_CTL_ADD);
}

static void push(struct chorus *c, struct chorus_voice *v)
{
	while (v->out_at < v->out.len) {
		ssize_t n = send(v->fd, v->out.data + v->out_at, v->out.len - v->out_at, MSG_NOSIGNAL);

		if (n < 0 && errno == EAGAIN)
			break;
		if (n < 0) {
			c->broken++;
			hang_up(c, v, strerror(errno));
			return;
		}
		v->out_at += (size_t)n;
	}
	if (v->out_at == v->out.len) {
		mu_buf_reset(&v->out);
		v->out_at = 0;
	}
	watch(c, v, EPOLL_CTL_MOD);
}

void chorus_ask(struct chorus *c, struct chorus_voice *v, Mu__Request *r)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf body = {0};
	MU_CLEANUP(mu_buf_free) struct mu_buf message = {0};
	struct mu_err err = {0};

	if (memcmp(v->shown_key, v->public_key, sizeof v->shown_key) != 0) {
		disconnect(v);
		dial(c, v);
		return;
	}
	mu_buf_grow(&message, HEAD);
	mu_request_pack(r, &body);
	(void)auth_request_pack(&(struct auth_sender){.node = v->name}, tls_channel(v->tls),
				(struct mu_view){body.data, body.len}, &message, NULL);
	mu_put_be64(message.data, message.len - 8);
	mu_put_be32(message.data + 8, 0x80000001u);
	if (tls_send(v->tls, (struct mu_view){message.data, message.len}, &v->out, &err)) {
		hang_up(c, v, err.text);
		return;
	}
	v->phase = ASKING;
	v->asked_usec = clock_mono_usec();
	push(c, v);
}

static void take(struct chorus *c, struct chorus_voice *v, struct mu_view envelope)
{
	MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};
	struct mu_err err = {0};
	struct mu_view body;
	Mu__Reply *reply;

	if (auth_reply_unpack(envelope, &body, &err) ||
	    !(reply = (Mu__Reply *)mu_pb_unpack(&mu__reply__descriptor, body.data, body.len, &arena))) {
		c->broken++;
		hang_up(c, v, err.text);
		return;
	}
	v->phase = NOTHING;
	if (c->answer(c->arg, v, reply, clock_mono_usec() - v->asked_usec))
		c->next(c->arg, v);
	else
		rest(v);
}

/* Passes RECEIVED to TLS. When the handshake has finished, greets the controller and asks. False if V has hung up. */
static bool take_records(struct chorus *c, struct chorus_voice *v, struct mu_view received)
{
	static const uint8_t hello[HELLO] = {0, 'S', 'P', 0, 0, 0x30, 0, 0};
	struct mu_err err = {0};
	int code = tls_receive(v->tls, received, &v->in, &v->out, &err);
	bool has_opened = !code && v->phase == SHAKING_HANDS && tls_channel(v->tls);

	if (has_opened && memcmp(tls_channel(v->tls)->peer_key, c->keys.cluster_public, TLS_KEY_BYTES) != 0)
		code = mu_fail(&err, MU_EAUTH, "the controller does not have the key in cluster.pub");
	if (!code && has_opened)
		code = tls_send(v->tls, (struct mu_view){hello, sizeof hello}, &v->out, &err);
	if (code) {
		c->broken++;
		hang_up(c, v, err.text);
		return false;
	}
	if (has_opened) {
		v->phase = NOTHING;
		c->next(c->arg, v);
	}
	if (v->tls && v->out.len)
		push(c, v);
	return v->tls != NULL;
}

static void pull(struct chorus *c, struct chorus_voice *v)
{
	uint8_t page[PAGE];
	ssize_t n = 0;

	while (v->tls && (n = recv(v->fd, page, sizeof page, 0)) != 0) {
		if (n < 0 && errno == EAGAIN)
			return;
		if (n < 0)
			break;
		if (!take_records(c, v, (struct mu_view){page, (size_t)n}))
			return;
		if (!v->greeted && v->in.len >= HELLO) {
			v->greeted = true;
			v->in.len -= HELLO;
			memmove(v->in.data, v->in.data + HELLO, v->in.len);
		}
		if (v->greeted && v->in.len >= HEAD && v->in.len >= 8 + mu_get_be64(v->in.data)) {
			MU_CLEANUP(mu_buf_free) struct mu_buf whole = v->in;

			v->in = (struct mu_buf){0}; /* one request, one answer: nothing follows */
			take(c, v, (struct mu_view){whole.data + HEAD, whole.len - HEAD});
		}
	}
	if (v->tls) {
		c->broken++;
		hang_up(c, v, n ? strerror(errno) : "closed by the controller");
	}
}

static void on_event(struct chorus *c, struct chorus_voice *v, uint32_t events)
{
	if (v->phase == CONNECTING && events & (EPOLLOUT | EPOLLERR | EPOLLHUP)) {
		int code = 0;
		socklen_t len = sizeof code;

		getsockopt(v->fd, SOL_SOCKET, SO_ERROR, &code, &len);
		if (code) {
			c->broken++;
			hang_up(c, v, strerror(code));
			return;
		}
		struct mu_err err = {0};

		v->phase = SHAKING_HANDS;
		memcpy(v->shown_key, v->public_key, sizeof v->shown_key);
		if (tls_client_new(v->secret, &v->tls, &err))
			hang_up(c, v, err.text);
		else
			(void)take_records(c, v, (struct mu_view){0});
	} else if (v->out_at < v->out.len) {
		push(c, v);
	}
	if (v->fd >= 0 && events & (EPOLLIN | EPOLLERR | EPOLLHUP))
		pull(c, v);
}

static void sweep(struct chorus *c, struct chorus_voice *(*voice)(void *arg, size_t i), size_t count,
		  size_t start)
{
	int64_t now = clock_mono_usec();

	for (size_t i = 0, begun = 0; i < count; i++) {
		struct chorus_voice *v = voice(c->arg, i);

		if (v->phase == NOTHING && now >= v->not_before_usec && begun < start) {
			begun++;
			if (v->fd >= 0)
				c->next(c->arg, v);
			else
				dial(c, v);
		} else if (v->phase != NOTHING && now - v->asked_usec > CHORUS_ANSWER_MSEC * 1000) {
			c->late++;
			hang_up(c, v, "no reply within 30 s");
		}
	}
}

void chorus_turn(struct chorus *c, struct chorus_voice *(*voice)(void *arg, size_t i), size_t count,
		 size_t start, int msec)
{
	struct epoll_event event[EVENTS];
	int n = epoll_wait(c->epoll, event, EVENTS, msec);

	for (int i = 0; i < n; i++)
		on_event(c, event[i].data.ptr, event[i].events);
	if (clock_mono_usec() - c->swept_usec < SWEEP_USEC)
		return;
	c->swept_usec = clock_mono_usec();
	sweep(c, voice, count, start);
}
