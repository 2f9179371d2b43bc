/* log/raft/transport.c: see transport.h. */
#include <assert.h>
#include <errno.h>
#include <netdb.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <stdlib.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "log/raft/transport.h"

#include "log/raft/channel.h"
#include "log/raft/stranger_limit.h"
#include "proto/base/little_endian.h"

enum {
	MESSAGE_HEADER = 16,
	WRITE_AHEAD = 256 * 1024,
	CHUNK_BYTES = 32 * 1024, /* of one read, and of the text of one write */
	FLUSH_ROUNDS = 8, /* of messages that the sending of others brought about, before the loop turns */
	SWEEP_MSEC = 50,
	ADDRESS_MAX = 64,
	RESOLVED_MAX = 8,
	RESOLVE_MSEC = 2000,
	LISTEN_BACKLOG = 64
};

/* A message waiting to be encrypted. */
struct outgoing {
	struct outgoing *next;
	transport_sent sent;
	void *arg;
	size_t len, done; /* header included */
	uint8_t bytes[];
};

enum conn_state { CONN_CONNECTING, CONN_HANDSHAKE, CONN_OPEN };

struct conn {
	uv_tcp_t tcp;
	uv_connect_t connecting;
	struct transport *t;
	struct conn *next;
	struct transport_link *link; /* NULL: incoming */
	uint64_t serial, born_msec;
	enum conn_state state;
	bool closing;
	bool reconnects; /* its link connects again as soon as it is closed */
	enum transport_purpose purpose;
	struct peer_identity peer;
	struct channel *channel; /* NULL until it is connected or, if incoming, has sent a byte */
	bool has_received;

	struct outgoing *queue, **queue_tail;
	size_t queued, writing;

	/* The message being put together. */
	uint8_t head[MESSAGE_HEADER];
	size_t head_len, body_len, body_want;
	uint8_t *body;
};

struct transport_link {
	struct transport *t;
	struct transport_link *next;
	struct conn *conn;
	char address[ADDRESS_MAX];
	uint64_t id, retry_msec;
	enum transport_purpose purpose;
	void *arg;
	bool ignores_tls; /* the last attempt got no answer to its TLS handshake */
	bool refused; /* the peer's host has refused or reset the last attempt */

	/* For a host name. The last result stays in use while the name service fails. */
	uv_getaddrinfo_t *lookup; /* in progress */
	uint64_t resolve_msec;
	struct sockaddr_storage resolved[RESOLVED_MAX];
	unsigned resolved_count, attempts;
};

struct transport {
	struct transport_config config;
	struct channel_key *key;
	struct stranger_limit strangers;
	uint8_t in[CHUNK_BYTES]; /* every read is handled before the next */
	uv_tcp_t listener;
	uv_timer_t sweep;
	uv_prepare_t flush; /* before the loop waits: what one round queued for a peer leaves in few writes */
	bool unsent;
	unsigned handles; /* listener, sweep and flush still open */
	struct conn *conns;
	struct transport_link *links;
	uint64_t serial;
	bool closing;
	void (*closed)(void *arg);
	void *closed_arg;
};

/* What one uv_write carries, and which messages end with it. */
struct write {
	uv_write_t req;
	struct conn *conn;
	struct outgoing *ended, **ended_tail;
	size_t len;
	uint8_t bytes[];
};

static void pump(struct conn *c);
static void link_connect(struct transport_link *link);

static uint64_t now_msec(const struct transport *t)
{
	return uv_now(t->config.loop);
}

static void *must(void *p)
{
	if (!p)
		abort();
	return p;
}

static void say(struct transport *t, const char *format, const char *a, const char *b)
{
	char text[512];
	if (!t->config.say)
		return;
	snprintf(text, sizeof text, format, a, b);
	t->config.say(t->config.arg, text);
}

/* ---- the end of connections ---- */

static void free_outgoing(struct outgoing *list, bool good)
{
	while (list) {
		struct outgoing *next = list->next;
		if (list->sent)
			list->sent(list->arg, good);
		free(list);
		list = next;
	}
}

/* A lookup cannot be interrupted: it finishes without its link and frees itself. */
static void link_free(struct transport_link *link)
{
	if (link->lookup)
		link->lookup->data = NULL;
	free(link);
}

static void maybe_closed(struct transport *t)
{
	if (!t->closing || t->handles || t->conns)
		return;
	void (*closed)(void *) = t->closed;
	void *arg = t->closed_arg;
	while (t->links) {
		struct transport_link *next = t->links->next;
		link_free(t->links);
		t->links = next;
	}
	channel_key_free(t->key);
	free(t);
	closed(arg);
}

static bool has_incoming(const struct transport_link *link)
{
	for (const struct conn *c = link->t->conns; c; c = c->next)
		if (!c->link && c->state == CONN_OPEN && c->peer.id == link->id && c->purpose == link->purpose)
			return true;
	return false;
}

/* The end of its incoming connection comes after a peer's last message, which would otherwise revive it. */
static void report_ended_peers(struct transport *t)
{
	for (struct transport_link *link = t->links; link; link = link->next)
		if (link->refused && !has_incoming(link))
			t->config.peer_ended(t->config.arg, link);
}

static void conn_closed(uv_handle_t *handle)
{
	struct conn *c = handle->data;
	struct transport *t = c->t;
	for (struct conn **p = &t->conns; *p; p = &(*p)->next) {
		if (*p != c)
			continue;
		*p = c->next;
		break;
	}
	free_outgoing(c->queue, false);
	free(c->body);
	channel_free(c->channel);
	if (!t->closing && c->link && c->reconnects && !c->link->conn)
		link_connect(c->link);
	if (!t->closing)
		report_ended_peers(t);
	free(c);
	maybe_closed(t);
}

static bool awaits_tls_answer(const struct conn *c)
{
	return c->link && c->channel && !channel_is_previous(c->channel) && !c->has_received;
}

static void drop(struct conn *c)
{
	if (c->closing)
		return;
	c->closing = true;
	struct transport_link *link = c->link;
	if (link && link->conn == c) {
		link->conn = NULL;
		link->retry_msec = now_msec(c->t) + TRANSPORT_RETRY_MSEC;
		link->ignores_tls = awaits_tls_answer(c);
		if (c->state == CONN_OPEN && now_msec(c->t) - c->born_msec >= TRANSPORT_RETRY_MSEC)
			c->reconnects = true;
		if (c->state == CONN_OPEN && !c->t->closing)
			c->t->config.link_changed(c->t->config.arg, link, false);
	}
	uv_close((uv_handle_t *)&c->tcp, conn_closed);
}

/* STATUS is libuv's. A process that is ending may still get a connection into its backlog, and then resets it. */
static void drop_failed(struct conn *c, int status)
{
	if (c->link && !c->closing && c->state != CONN_OPEN)
		c->link->refused = status == UV_ECONNREFUSED || status == UV_ECONNRESET || status == UV_EPIPE;
	drop(c);
}

static void refuse(struct conn *c, const char *why)
{
	struct sockaddr_storage from;
	int size = sizeof from;
	char host[ADDRESS_MAX] = "an unknown host";
	if (c->link) {
		say(c->t, "cannot use the controller at %s: %s", c->link->address, why);
	} else {
		if (!uv_tcp_getpeername(&c->tcp, (struct sockaddr *)&from, &size))
			getnameinfo((struct sockaddr *)&from, (socklen_t)size, host, sizeof host, NULL, 0, NI_NUMERICHOST);
		say(c->t, "refused a connection to the controllers' port from %s: %s", host, why);
	}
	drop(c);
}

/* ---- writing ---- */

static void written(uv_write_t *req, int status)
{
	struct write *w = req->data;
	struct conn *c = w->conn;
	struct outgoing *ended = w->ended;
	c->writing -= w->len;
	free(w);
	free_outgoing(ended, status == 0);
	if (status)
		drop_failed(c, status);
	else
		pump(c);
}

static struct write *write_new(struct conn *c, size_t room)
{
	struct write *w = must(malloc(sizeof *w + room));
	w->conn = c;
	w->ended = NULL;
	w->ended_tail = &w->ended;
	w->len = 0;
	w->req.data = w;
	return w;
}

static void write_go(struct write *w)
{
	struct conn *c = w->conn;
	uv_buf_t buf = uv_buf_init((char *)w->bytes, (unsigned)w->len);
	c->writing += w->len;
	if (uv_write(&w->req, (uv_stream_t *)&c->tcp, &buf, 1, written) == 0)
		return;
	/* The messages go with the connection, later: nobody may be called back from within a send. */
	c->writing -= w->len;
	*w->ended_tail = c->queue;
	c->queue = w->ended;
	free(w);
	drop(c);
}

/* A socket with room takes the bytes at once: uv_write would cost a copy on the heap, a change of what epoll
 * watches and a turn of the loop. What it does not take goes the long way. Never called from within a send,
 * so the senders of ENDED may be told here. */
static void write_bytes(struct conn *c, const struct mu_buf *bytes, struct outgoing *ended)
{
	uv_buf_t buf = uv_buf_init((char *)bytes->data, (unsigned)bytes->len);
	int taken = bytes->len ? uv_try_write((uv_stream_t *)&c->tcp, &buf, 1) : 0;
	size_t sent = taken > 0 ? (size_t)taken : 0;
	if (taken < 0 && taken != UV_EAGAIN) {
		drop_failed(c, taken);
		free_outgoing(ended, false);
		return;
	}
	if (sent == bytes->len) {
		free_outgoing(ended, true);
		return;
	}
	struct write *w = write_new(c, bytes->len - sent);
	memcpy(w->bytes, bytes->data + sent, bytes->len - sent);
	w->len = bytes->len - sent;
	w->ended = ended;
	while (*w->ended_tail)
		w->ended_tail = &(*w->ended_tail)->next;
	write_go(w);
}

static void write_text(struct conn *c, struct mu_view text, struct outgoing *ended)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf out = {0};
	struct mu_err err;
	if (channel_encrypt(c->channel, text, &out, &err)) {
		refuse(c, err.text);
		free_outgoing(ended, false);
		return;
	}
	write_bytes(c, &out, ended);
}

/* Encrypts queued messages while the socket keeps up. */
static void pump(struct conn *c)
{
	uint8_t text[CHUNK_BYTES];
	while (c->state == CONN_OPEN && !c->closing && c->queue && c->writing < WRITE_AHEAD) {
		struct outgoing *ended = NULL, **tail = &ended;
		size_t len = 0;
		while (c->queue && len < sizeof text) {
			struct outgoing *m = c->queue;
			size_t n = m->len - m->done;
			if (n > sizeof text - len)
				n = sizeof text - len;
			memcpy(text + len, m->bytes + m->done, n);
			len += n;
			m->done += n;
			if (m->done < m->len)
				break;
			c->queue = m->next;
			if (!c->queue)
				c->queue_tail = &c->queue;
			m->next = NULL;
			*tail = m;
			tail = &m->next;
		}
		c->queued -= len;
		write_text(c, (struct mu_view){text, len}, ended);
	}
}

static int conn_send(struct conn *c, uint16_t kind, uint16_t flags, uint64_t call, struct mu_view bytes,
		     transport_sent sent, void *arg)
{
	bool raft = c->purpose == TRANSPORT_RAFT;
	if (c->state != CONN_OPEN || c->closing)
		return MU_ECONNECT;
	if (bytes.len > (raft ? TRANSPORT_RAFT_MAX : TRANSPORT_TALK_MAX))
		return MU_ELIMIT;
	if (c->queued + bytes.len > (raft ? TRANSPORT_RAFT_QUEUE : TRANSPORT_TALK_QUEUE))
		return MU_EBUSY;
	struct outgoing *m = must(malloc(sizeof *m + MESSAGE_HEADER + bytes.len));
	*m = (struct outgoing){.sent = sent, .arg = arg, .len = MESSAGE_HEADER + bytes.len};
	mu_put_le32(m->bytes, (uint32_t)bytes.len);
	mu_put_le32(m->bytes + 4, kind | (uint32_t)flags << 16);
	mu_put_le32(m->bytes + 8, (uint32_t)call);
	mu_put_le32(m->bytes + 12, (uint32_t)(call >> 32));
	if (bytes.len)
		memcpy(m->bytes + MESSAGE_HEADER, bytes.data, bytes.len);
	*c->queue_tail = m;
	c->queue_tail = &m->next;
	c->queued += m->len;
	c->t->unsent = true;
	return 0;
}

static void flush(uv_prepare_t *prepare)
{
	struct transport *t = prepare->data;
	/* Who is told that his message is on its way may send another. */
	for (int round = 0; t->unsent && round < FLUSH_ROUNDS; round++) {
		t->unsent = false;
		for (struct conn *c = t->conns; c; c = c->next)
			pump(c);
	}
}

/* ---- reading ---- */

static void deliver(struct conn *c)
{
	struct transport *t = c->t;
	struct transport_from from = {
	    .peer = c->peer, .connection = c->serial, .previous = channel_is_previous(c->channel)};
	uint32_t word = mu_get_le32(c->head + 4);
	uint64_t call = (uint64_t)mu_get_le32(c->head + 8) | (uint64_t)mu_get_le32(c->head + 12) << 32;
	struct mu_view bytes = {c->body, c->body_len};
	uint8_t *body = c->body;
	c->body = NULL;
	c->head_len = 0;
	if (!t->closing)
		t->config.received(t->config.arg, &from, (uint16_t)word, (uint16_t)(word >> 16), call, bytes);
	free(body);
}

/* The stream of messages inside the channel. */
static void take_text(struct conn *c, const uint8_t *p, size_t len)
{
	while (!c->closing) {
		if (c->head_len < MESSAGE_HEADER) {
			size_t n = MESSAGE_HEADER - c->head_len;
			if (n > len)
				n = len;
			memcpy(c->head + c->head_len, p, n);
			c->head_len += n;
			p += n;
			len -= n;
			if (c->head_len < MESSAGE_HEADER)
				return;
			c->body_want = mu_get_le32(c->head);
			c->body_len = 0;
			if (c->body_want >
			    (c->purpose == TRANSPORT_RAFT ? TRANSPORT_RAFT_MAX : TRANSPORT_TALK_MAX)) {
				refuse(c, "it has sent a message that is too long; run the same release on all controllers");
				return;
			}
			c->body = must(malloc(c->body_want ? c->body_want : 1));
		}
		size_t n = c->body_want - c->body_len;
		if (n > len)
			n = len;
		memcpy(c->body + c->body_len, p, n);
		c->body_len += n;
		p += n;
		len -= n;
		if (c->body_len < c->body_want)
			return;
		deliver(c);
	}
}

/* A controller of 0.7.0 leaves a TLS handshake unanswered until its time is up, but its own connections tell sooner. */
static bool calls_in_previous_protocol(const struct transport_link *link)
{
	for (const struct conn *c = link->t->conns; c; c = c->next)
		if (!c->link && !c->closing && c->state == CONN_OPEN && c->peer.id == link->id &&
		    channel_is_previous(c->channel))
			return true;
	return false;
}

static void fall_back_early(struct transport *t)
{
	for (struct conn *c = t->conns; c; c = c->next) {
		if (c->closing || !awaits_tls_answer(c) || !calls_in_previous_protocol(c->link))
			continue;
		c->reconnects = true;
		drop(c);
	}
}

/* All zero if the connection has ended. */
static struct sockaddr_storage peer_address(const struct conn *c)
{
	struct sockaddr_storage address = {0};
	int size = sizeof address;
	(void)uv_tcp_getpeername(&c->tcp, (struct sockaddr *)&address, &size);
	return address;
}

/* The peer has proven the key and named itself. */
static void admit(struct conn *c)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf out = {0};
	struct transport *t = c->t;
	struct mu_err err;
	struct sockaddr_storage address = peer_address(c);
	stranger_limit_trust(&t->strangers, &address);
	c->peer = *channel_peer(c->channel);
	if (c->link)
		c->peer.purpose = (uint8_t)c->purpose;
	if (c->peer.purpose != TRANSPORT_RAFT && c->peer.purpose != TRANSPORT_TALK) {
		refuse(c, "its type of connection is unknown; run the same release on all controllers");
		return;
	}
	c->purpose = (enum transport_purpose)c->peer.purpose;
	if (!t->config.admit(t->config.arg, &c->peer, c->link ? c->link->id : 0, !c->link)) {
		drop(c);
		return;
	}
	if (channel_admit(c->channel, &out, &err))
		refuse(c, err.text);
	else
		write_bytes(c, &out, NULL);
	if (c->closing)
		return;
	c->state = CONN_OPEN;
	if (c->link)
		t->config.link_changed(t->config.arg, c->link, true);
	else
		fall_back_early(t);
}

static void take_bytes(struct conn *c, struct mu_view received)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf text = {0}, out = {0};
	struct mu_err err;
	int code = channel_receive(c->channel, received, &text, &out, &err);
	write_bytes(c, &out, NULL); /* also after a failure, so that the peer can name the cause too */
	if (code == MU_EIO)
		drop(c);
	else if (code)
		refuse(c, err.text);
	if (!c->closing && c->state != CONN_OPEN && channel_peer(c->channel))
		admit(c);
	if (c->state == CONN_OPEN && text.len)
		take_text(c, text.data, text.len);
}

static void accept_channel(struct conn *c, uint8_t first_byte)
{
	struct transport *t = c->t;
	struct peer_identity self = {0};
	struct mu_err err;
	struct sockaddr_storage address = peer_address(c);
	if (!stranger_limit_allows(&t->strangers, &address, now_msec(t))) {
		drop(c);
		return;
	}
	t->config.self(t->config.arg, &self);
	if (channel_accept(t->key, &self, first_byte, t->config.allows_previous_protocol(t->config.arg), &c->channel, &err))
		refuse(c, err.text);
}

static void read_done(uv_stream_t *stream, ssize_t n, const uv_buf_t *buf)
{
	struct conn *c = stream->data;
	struct mu_view received = {(const uint8_t *)buf->base, (size_t)n};
	if (n < 0)
		drop_failed(c, (int)n);
	if (n <= 0)
		return;
	c->has_received = true;
	if (!c->channel)
		accept_channel(c, received.data[0]);
	if (!c->closing)
		take_bytes(c, received);
}

static void read_room(uv_handle_t *handle, size_t suggested, uv_buf_t *buf)
{
	struct conn *c = handle->data;
	(void)suggested;
	*buf = uv_buf_init((char *)c->t->in, sizeof c->t->in);
}

/* ---- making connections ---- */

static void tune(struct conn *c)
{
	uv_os_fd_t fd;
	unsigned silent = TRANSPORT_SILENT_MSEC;
	uv_tcp_nodelay(&c->tcp, 1);
	uv_tcp_keepalive(&c->tcp, 1, 1);
	if (uv_fileno((uv_handle_t *)&c->tcp, &fd) == 0)
		setsockopt(fd, IPPROTO_TCP, TCP_USER_TIMEOUT, &silent, sizeof silent);
}

static struct conn *conn_new(struct transport *t)
{
	struct conn *c = must(calloc(1, sizeof *c));
	c->t = t;
	c->serial = ++t->serial;
	c->born_msec = now_msec(t);
	c->queue_tail = &c->queue;
	c->tcp.data = c;
	uv_tcp_init(t->config.loop, &c->tcp);
	c->next = t->conns;
	t->conns = c;
	return c;
}

static void accept_one(uv_stream_t *listener, int status)
{
	struct transport *t = listener->data;
	unsigned all = 0, half = 0;
	if (status || t->closing)
		return;
	for (struct conn *c = t->conns; c; c = c->next) {
		all += !c->link && !c->closing;
		half += !c->link && !c->closing && c->state != CONN_OPEN;
	}
	struct conn *c = conn_new(t);
	c->state = CONN_HANDSHAKE;
	if (uv_accept(listener, (uv_stream_t *)&c->tcp) || all >= TRANSPORT_CONNECTIONS_MAX ||
	    half >= TRANSPORT_HALF_OPEN_MAX) {
		drop(c);
		return;
	}
	tune(c);
	if (uv_read_start((uv_stream_t *)&c->tcp, read_room, read_done))
		drop(c);
}

static void connected(uv_connect_t *req, int status)
{
	struct conn *c = req->data;
	struct transport *t = c->t;
	struct peer_identity self = {.purpose = 0};
	struct mu_err err;
	if (c->closing)
		return;
	if (status) {
		drop_failed(c, status);
		return;
	}
	tune(c);
	t->config.self(t->config.arg, &self);
	self.purpose = (uint8_t)c->purpose;
	bool previous = t->config.allows_previous_protocol(t->config.arg) &&
			(c->link->ignores_tls || calls_in_previous_protocol(c->link));
	if (channel_connect(t->key, &self, previous, &c->channel, &err)) {
		refuse(c, err.text);
		return;
	}
	c->state = CONN_HANDSHAKE;
	take_bytes(c, (struct mu_view){NULL, 0});
	if (!c->closing && uv_read_start((uv_stream_t *)&c->tcp, read_room, read_done))
		drop(c);
}

static int parse_address(const char *address, struct sockaddr_storage *ret)
{
	char host[ADDRESS_MAX];
	const char *colon = strrchr(address, ':');
	if (!colon || (size_t)(colon - address) >= sizeof host)
		return MU_EINVAL;
	memcpy(host, address, (size_t)(colon - address));
	host[colon - address] = 0;
	char *end;
	long port = strtol(colon + 1, &end, 10);
	if (end == colon + 1 || *end || port < 1 || port > 65535)
		return MU_EINVAL;
	size_t n = strlen(host);
	if (n > 2 && host[0] == '[' && host[n - 1] == ']') {
		host[n - 1] = 0;
		return uv_ip6_addr(host + 1, (int)port, (struct sockaddr_in6 *)ret) ? MU_EINVAL : 0;
	}
	return uv_ip4_addr(host, (int)port, (struct sockaddr_in *)ret) ? MU_EINVAL : 0;
}

static void resolved(uv_getaddrinfo_t *lookup, int status, struct addrinfo *list)
{
	struct transport_link *link = lookup->data;
	free(lookup);
	if (link) {
		link->lookup = NULL;
		link->resolve_msec = now_msec(link->t) + RESOLVE_MSEC;
		if (status)
			say(link->t, "cannot resolve the controller address %s (%s); retrying", link->address,
			    uv_strerror(status));
		else
			link->resolved_count = 0;
		for (const struct addrinfo *a = list; a && link->resolved_count < RESOLVED_MAX; a = a->ai_next)
			memcpy(&link->resolved[link->resolved_count++], a->ai_addr, a->ai_addrlen);
	}
	uv_freeaddrinfo(list);
}

/* The next of the addresses that the link's host name has; false while none is known. */
static bool next_resolved(struct transport_link *link, struct sockaddr_storage *ret)
{
	struct transport *t = link->t;
	const char *colon = strrchr(link->address, ':');
	if (colon && !link->lookup && now_msec(t) >= link->resolve_msec) {
		struct addrinfo hints = {
		    .ai_family = t->config.family, .ai_socktype = SOCK_STREAM, .ai_flags = AI_NUMERICSERV};
		char host[ADDRESS_MAX];
		snprintf(host, sizeof host, "%.*s", (int)(colon - link->address), link->address);
		link->lookup = must(calloc(1, sizeof *link->lookup));
		link->lookup->data = link;
		int rv = uv_getaddrinfo(t->config.loop, link->lookup, resolved, host, colon + 1, &hints);
		if (rv)
			resolved(link->lookup, rv, NULL);
	}
	if (link->resolved_count)
		*ret = link->resolved[link->attempts++ % link->resolved_count];
	return link->resolved_count > 0;
}

static void link_connect(struct transport_link *link)
{
	struct transport *t = link->t;
	struct sockaddr_storage to;
	link->retry_msec = now_msec(t) + TRANSPORT_RETRY_MSEC;
	if (parse_address(link->address, &to) && !next_resolved(link, &to))
		return;
	struct conn *c = conn_new(t);
	c->link = link;
	c->purpose = link->purpose;
	c->state = CONN_CONNECTING;
	c->connecting.data = c;
	link->conn = c;
	link->refused = false;
	if (uv_tcp_connect(&c->connecting, &c->tcp, (struct sockaddr *)&to, connected))
		drop(c);
}

/* Ends what takes too long and connects again what is wanted. */
static void sweep(uv_timer_t *timer)
{
	struct transport *t = timer->data;
	uint64_t now = now_msec(t);
	bool allows_previous = t->config.allows_previous_protocol(t->config.arg);
	for (struct conn *c = t->conns; c; c = c->next) {
		if (c->closing)
			continue;
		bool is_late = c->state != CONN_OPEN && now - c->born_msec >= TRANSPORT_HANDSHAKE_MSEC;
		if (is_late && awaits_tls_answer(c) && !allows_previous)
			refuse(c, "it does not answer a TLS handshake; check that it is running, and upgrade it if it has 0.7.0");
		else if (is_late || (!allows_previous && c->channel && channel_is_previous(c->channel)))
			drop(c);
	}
	for (struct transport_link *link = t->links; link; link = link->next)
		if (!link->conn && now >= link->retry_msec)
			link_connect(link);
}

static int parse_listen(const char *address, struct sockaddr_storage *ret, unsigned *ret_flags)
{
	char any[ADDRESS_MAX];
	bool v6_only = !strncmp(address, "*6:", 3);
	*ret_flags = v6_only ? UV_TCP_IPV6ONLY : 0;
	if (!v6_only && strncmp(address, "*:", 2) != 0)
		return parse_address(address, ret);
	int probe = socket(AF_INET6, SOCK_STREAM | SOCK_CLOEXEC, 0);
	if (probe >= 0)
		close(probe);
	snprintf(any, sizeof any, "%s%s", v6_only || probe >= 0 ? "[::]" : "0.0.0.0", strchr(address, ':'));
	return parse_address(any, ret);
}

int transport_open(const struct transport_config *config, struct transport **ret, struct mu_err *err)
{
	struct sockaddr_storage at;
	unsigned flags;
	if (parse_listen(config->listen, &at, &flags))
		return mu_fail(err, MU_EINVAL, "the controllers' address \"%s\" is not of the form ip:port",
			       config->listen);
	struct channel_key *key;
	int code = channel_key_new(config->secret, &key, err);
	if (code)
		return code;
	struct transport *t = must(calloc(1, sizeof *t));
	t->config = *config;
	t->key = key;
	uv_tcp_init(config->loop, &t->listener);
	uv_timer_init(config->loop, &t->sweep);
	uv_prepare_init(config->loop, &t->flush);
	t->listener.data = t;
	t->sweep.data = t;
	t->flush.data = t;
	t->handles = 3;
	int rv = uv_tcp_bind(&t->listener, (struct sockaddr *)&at, flags);
	if (!rv)
		rv = uv_listen((uv_stream_t *)&t->listener, LISTEN_BACKLOG, accept_one);
	*ret = t; /* to be closed by the caller in any case: handles need a turn of the loop to go */
	if (rv)
		return mu_fail(err, MU_EIO, "cannot listen on %s for the other controllers: %s",
			       config->listen, uv_strerror(rv));
	uv_timer_start(&t->sweep, sweep, SWEEP_MSEC, SWEEP_MSEC);
	uv_prepare_start(&t->flush, flush);
	return 0;
}

static void handle_closed(uv_handle_t *handle)
{
	struct transport *t = handle->data;
	t->handles--;
	maybe_closed(t);
}

void transport_close(struct transport *t, void (*done)(void *arg), void *arg)
{
	assert(!t->closing);
	t->closing = true;
	t->closed = done;
	t->closed_arg = arg;
	uv_close((uv_handle_t *)&t->listener, handle_closed);
	uv_close((uv_handle_t *)&t->sweep, handle_closed);
	uv_close((uv_handle_t *)&t->flush, handle_closed);
	for (struct conn *c = t->conns; c; c = c->next)
		drop(c);
}

void transport_reset(struct transport *t)
{
	for (struct conn *c = t->conns; c; c = c->next)
		drop(c);
}

struct transport_link *transport_link_open(struct transport *t, const char *address, uint64_t id,
					   enum transport_purpose purpose, void *arg)
{
	struct transport_link *link = must(calloc(1, sizeof *link));
	link->t = t;
	link->id = id;
	link->purpose = purpose;
	link->arg = arg;
	snprintf(link->address, sizeof link->address, "%s", address);
	link->next = t->links;
	t->links = link;
	link_connect(link);
	return link;
}

void transport_link_close(struct transport_link *link)
{
	if (!link)
		return;
	for (struct transport_link **p = &link->t->links; *p; p = &(*p)->next) {
		if (*p != link)
			continue;
		*p = link->next;
		break;
	}
	struct conn *c = link->conn;
	link->conn = NULL;
	if (c) {
		c->link = NULL;
		drop(c);
	}
	/* Connections on their way out may still point here. */
	for (struct conn *k = link->t->conns; k; k = k->next)
		if (k->link == link)
			k->link = NULL;
	link_free(link);
}

void *transport_link_arg(const struct transport_link *link)
{
	return link->arg;
}

const struct peer_identity *transport_link_peer(const struct transport_link *link)
{
	return link->conn && link->conn->state == CONN_OPEN ? &link->conn->peer : NULL;
}

int transport_link_send(struct transport_link *link, uint16_t kind, uint16_t flags, uint64_t call,
			struct mu_view bytes, transport_sent sent, void *arg)
{
	return link->conn ? conn_send(link->conn, kind, flags, call, bytes, sent, arg) : MU_ECONNECT;
}

int transport_answer(struct transport *t, uint64_t connection, uint16_t kind, uint16_t flags, uint64_t call,
		     struct mu_view bytes)
{
	for (struct conn *c = t->conns; c; c = c->next)
		if (c->serial == connection)
			return conn_send(c, kind, flags, call, bytes, NULL, NULL);
	return MU_ECONNECT;
}
