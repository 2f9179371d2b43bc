/* The client half of log/net/wire.h: one plain socket, and no thread. */
#include "log/net/wire.h"

#include <errno.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <sys/random.h>
#include <sys/socket.h>
#include <sys/uio.h>
#include <unistd.h>

#include "log/os/clock.h"
#include "log/net/stream.h"
#include "proto/base/alloc.h"

enum {
	SP_HELLO = 8,
	REQUEST_ID = 4,
	CHUNK_BYTES = 1 << 20, /* a reply's buffer grows as bytes come, not as a length claims */
	READ_BYTES = 1 << 16,
	CONNECT_MSEC = 1000,   /* one address; a lost SYN is sent again after a second */
	FIRST_CONNECT_MSEC = 300, /* for a request's first address, if it has others */
	PAUSE_FIRST_MSEC = 50, /* between rounds over all addresses, doubled up to PAUSE_MOST_MSEC */
	PAUSE_MOST_MSEC = 500,
	PATIENCE_LEAST_MSEC = 1000,
	DEAD_HOST_MSEC = 6000 /* TCP gives a silent host up */
};

static const uint8_t hello_mine[SP_HELLO] = {0, 'S', 'P', 0, 0, 0x30, 0, 0};   /* REQ0 */
static const uint8_t hello_theirs[SP_HELLO] = {0, 'S', 'P', 0, 0, 0x31, 0, 0}; /* REP0 */

struct wire_client {
	char **addresses;
	size_t count, at;
	int fd;
	pid_t owner;  /* process that opened fd: a forked child must not speak on it */
	struct dialog_link link;
	struct tls *tls;    /* of fd, or NULL */
	struct mu_buf text; /* decrypted, and unread from text_at on */
	size_t text_at;
	int64_t deadline;  /* of the present attempt */
	bool has_failed;   /* an exchange of that attempt */
	bool greeted; /* the peer's hello was read */
	bool served;  /* fd carried a reply already, so its breaking says little about the address */
	uint32_t next_id;
	unsigned patience_msec, unanswered;
	int connect_msec; /* of this attempt */
	bool single_round;
};

struct wire_client *wire_client_new(const char *const *addresses, size_t count)
{
	struct wire_client *c = mu_calloc(1, sizeof *c);
	c->addresses = mu_calloc(count + 1, sizeof *c->addresses);
	for (size_t i = 0; i < count; i++)
		c->addresses[i] = mu_allocated(strdup(addresses[i]));
	c->count = count;
	c->fd = -1;
	if (getrandom(&c->next_id, sizeof c->next_id, GRND_NONBLOCK) < 0)
		c->next_id = (uint32_t)clock_mono_usec();
	return c;
}

static void drop(struct wire_client *c)
{
	if (c->fd >= 0)
		close(c->fd);
	c->fd = -1;
	c->greeted = c->served = false;
	c->tls = tls_free(c->tls);
	mu_buf_free(&c->text);
	c->text_at = 0;
}

struct wire_client *wire_client_free(struct wire_client *c)
{
	if (!c)
		return NULL;
	drop(c);
	for (size_t i = 0; i < c->count; i++)
		free(c->addresses[i]);
	free(c->addresses);
	free(c);
	return NULL;
}

void wire_client_patience(struct wire_client *c, unsigned msec)
{
	c->patience_msec = msec;
}

void wire_client_single_round(struct wire_client *c, bool on)
{
	c->single_round = on;
}

unsigned wire_client_unanswered(const struct wire_client *c)
{
	return c ? c->unanswered : 0;
}

void wire_client_spread(struct wire_client *c, unsigned random)
{
	if (c && c->count && !c->owner && !c->at)
		c->at = random % c->count;
}

void wire_client_rotate(struct wire_client *c)
{
	drop(c);
	if (c->count > 0)
		c->at = (c->at + 1) % c->count;
}

const char *wire_client_address(const struct wire_client *c)
{
	return c->count > 0 ? c->addresses[c->at] : "";
}

bool wire_client_local(const struct wire_client *c)
{
	return strncmp(wire_client_address(c), "ipc://", 6) == 0;
}

/* A host that lost its power answers nothing: let the kernel find out, also while we only wait. */
static void watch_peer(int fd)
{
	int one = 1, idle_sec = 3, interval_sec = 1, probes = 3, dead_msec = DEAD_HOST_MSEC;
	setsockopt(fd, SOL_SOCKET, SO_KEEPALIVE, &one, sizeof one);
	setsockopt(fd, IPPROTO_TCP, TCP_KEEPIDLE, &idle_sec, sizeof idle_sec);
	setsockopt(fd, IPPROTO_TCP, TCP_KEEPINTVL, &interval_sec, sizeof interval_sec);
	setsockopt(fd, IPPROTO_TCP, TCP_KEEPCNT, &probes, sizeof probes);
	setsockopt(fd, IPPROTO_TCP, TCP_USER_TIMEOUT, &dead_msec, sizeof dead_msec);
}

/* Waits for EVENTS on the socket: 0, MU_ETIMEOUT, MU_EIO. */
static int wait_for(struct wire_client *c, short events, int64_t deadline, struct mu_err *err)
{
	for (;;) {
		struct pollfd p = {.fd = c->fd, .events = events};
		int n = poll(&p, 1, clock_left_msec(deadline));
		if (n > 0)
			return 0;
		if (n == 0)
			return mu_fail(err, MU_ETIMEOUT, "%s is not responding", c->addresses[c->at]);
		if (errno != EINTR)
			return mu_fail(err, MU_EIO, "cannot wait for %s: %s", c->addresses[c->at],
				       strerror(errno));
	}
}

static int broken(struct wire_client *c, const char *what, struct mu_err *err)
{
	return mu_fail(err, MU_EIO, "connection to %s lost while %s: %s", c->addresses[c->at], what,
		       strerror(errno));
}

static int send_bytes(struct wire_client *c, struct mu_view head, struct mu_view body, struct mu_err *err)
{
	struct iovec iov[2] = {{(void *)head.data, head.len}, {(void *)body.data, body.len}};
	struct msghdr msg = {.msg_iov = iov, .msg_iovlen = 2};
	while (iov[0].iov_len + iov[1].iov_len > 0) {
		ssize_t sent = sendmsg(c->fd, &msg, MSG_NOSIGNAL | MSG_DONTWAIT);
		if (sent < 0 && errno == EINTR)
			continue;
		if (sent < 0 && errno == EAGAIN) {
			int code = wait_for(c, POLLOUT, c->deadline, err);
			if (code)
				return code;
			continue;
		}
		if (sent < 0)
			return broken(c, "sending", err);
		for (int i = 0; i < 2 && sent > 0; i++) {
			size_t part = (size_t)sent < iov[i].iov_len ? (size_t)sent : iov[i].iov_len;
			iov[i].iov_base = (uint8_t *)iov[i].iov_base + part;
			iov[i].iov_len -= part;
			sent -= (ssize_t)part;
		}
	}
	return 0;
}

/* Waits for at least one byte, and takes up to SIZE. */
static int receive_some(struct wire_client *c, void *data, size_t size, size_t *ret_len, struct mu_err *err)
{
	for (;;) {
		ssize_t n = recv(c->fd, data, size, MSG_DONTWAIT);
		if (n > 0) {
			*ret_len = (size_t)n;
			return 0;
		}
		if (n == 0)
			errno = ECONNRESET;
		if (errno != EINTR && errno != EAGAIN)
			return broken(c, "waiting for the reply", err);
		int code = wait_for(c, POLLIN, c->deadline, err);
		if (code)
			return code;
	}
}

/* Passes RECEIVED to TLS, and sends what that answers. */
static int take_records(struct wire_client *c, struct mu_view received, struct mu_err *err)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf out = {0};
	int code = tls_receive(c->tls, received, &c->text, &out, err);

	if (code) {
		(void)mu_wrap(err, "connection to %s", c->addresses[c->at]);
		return code;
	}
	return send_bytes(c, (struct mu_view){out.data, out.len}, (struct mu_view){0}, err);
}

static int receive_records(struct wire_client *c, struct mu_err *err)
{
	uint8_t bytes[READ_BYTES];
	size_t len = 0;
	int code = receive_some(c, bytes, sizeof bytes, &len, err);

	return code ? code : take_records(c, (struct mu_view){bytes, len}, err);
}

/* As receive_some, through TLS. */
static int receive_text(struct wire_client *c, void *data, size_t size, size_t *ret_len, struct mu_err *err)
{
	if (c->text_at == c->text.len) {
		mu_buf_reset(&c->text);
		c->text_at = 0;
	}
	while (c->text.len == 0) {
		int code = receive_records(c, err);
		if (code)
			return code;
	}
	*ret_len = MIN(size, c->text.len - c->text_at);
	memcpy(data, c->text.data + c->text_at, *ret_len);
	c->text_at += *ret_len;
	return 0;
}

static int receive(struct wire_client *c, void *data, size_t len, struct mu_err *err)
{
	for (size_t at = 0, n = 0; at < len; at += n) {
		int code = (c->tls ? receive_text : receive_some)(c, (uint8_t *)data + at, len - at, &n, err);
		if (code)
			return code;
	}
	return 0;
}

static int send_request(struct wire_client *c, uint32_t id, struct mu_view request, struct mu_err *err)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf records = {0};
	uint8_t head[SP_HELLO + 1 + 8 + REQUEST_ID];
	size_t n = 0;
	if (!c->served) {
		memcpy(head, hello_mine, SP_HELLO);
		n = SP_HELLO;
	}
	if (c->link.transport == DIALOG_UNIX)
		head[n++] = 1;
	for (int shift = 56; shift >= 0; shift -= 8)
		head[n++] = (uint8_t)((uint64_t)(request.len + REQUEST_ID) >> shift);
	for (int shift = 24; shift >= 0; shift -= 8)
		head[n++] = (uint8_t)(id >> shift);
	if (!c->tls)
		return send_bytes(c, (struct mu_view){head, n}, request, err);
	if (tls_send(c->tls, (struct mu_view){head, n}, &records, err) || tls_send(c->tls, request, &records, err))
		return MU_EPROTO;
	return send_bytes(c, (struct mu_view){records.data, records.len}, (struct mu_view){0}, err);
}

static int not_a_controller(const struct wire_client *c, struct mu_err *err)
{
	return mu_fail(err, MU_EPROTO, "the service at %s is not a Muster controller", c->addresses[c->at]);
}

static int receive_hello(struct wire_client *c, struct mu_err *err)
{
	uint8_t hello[SP_HELLO];
	int code = receive(c, hello, sizeof hello, err);
	if (code)
		return code;
	if (memcmp(hello, hello_theirs, sizeof hello) != 0)
		return not_a_controller(c, err);
	c->greeted = true;
	return 0;
}

static int receive_reply(struct wire_client *c, uint32_t id, struct mu_buf *out, struct mu_err *err)
{
	bool local = c->link.transport == DIALOG_UNIX;
	uint8_t head[1 + 8 + REQUEST_ID], *p = head;
	size_t want = sizeof head - (local ? 0 : 1);
	int code = c->greeted ? 0 : receive_hello(c, err);
	if (!code)
		code = receive(c, head, want, err);
	if (code)
		return code;
	if (local && *p++ != 1)
		return mu_fail(err, MU_EPROTO, "%s sent a malformed frame", c->addresses[c->at]);
	uint64_t len = 0;
	for (int i = 0; i < 8; i++)
		len = len << 8 | *p++;
	uint32_t got = (uint32_t)p[0] << 24 | (uint32_t)p[1] << 16 | (uint32_t)p[2] << 8 | p[3];
	if (len > (uint64_t)WIRE_MAX_REPLY + REQUEST_ID)
		return mu_fail(err, MU_ELIMIT, "%s sent a reply of %llu bytes; the limit is %d",
			       c->addresses[c->at], (unsigned long long)len, WIRE_MAX_REPLY);
	if (len < REQUEST_ID || got != id)
		return mu_fail(err, MU_EPROTO, "%s sent a reply that does not match the request",
			       c->addresses[c->at]);
	len -= REQUEST_ID;
	while (len > 0 && !code) {
		size_t n = len < CHUNK_BYTES ? (size_t)len : CHUNK_BYTES;
		code = receive(c, mu_buf_grow(out, n), n, err);
		len -= n;
	}
	return code;
}

static int exchange(struct dialog_link *link, struct mu_view message, enum dialog_effect effect,
		    struct mu_buf *out, struct mu_err *err)
{
	struct wire_client *c = link->owner;
	size_t before = out->len;
	uint32_t id = c->next_id++ | 0x80000000u;
	int code = wire_check_size(message, err);

	if (code)
		return code;
	code = send_request(c, id, message, err);
	if (!code) {
		code = receive_reply(c, id, out, err);
		if (code && effect == DIALOG_MAY_ACT)
			c->unanswered++;
	}
	c->has_failed = code != 0;
	if (code)
		out->len = before;
	else
		c->served = true;
	return code;
}

static int open_socket(struct wire_client *c, enum dialog_transport transport, struct mu_err *err)
{
	int left = clock_left_msec(c->deadline);
	unsigned wait = (unsigned)MIN(left, c->connect_msec);
	int code = stream_connect(c->addresses[c->at], wait, &c->fd, err);
	if (code) {
		c->fd = -1;
		return code;
	}
	c->owner = getpid();
	c->link = (struct dialog_link){
	    .address = c->addresses[c->at], .transport = transport, .exchange = exchange, .owner = c};
	if (transport != DIALOG_UNIX)
		watch_peer(c->fd);
	return 0;
}

static int open_tls(struct wire_client *c, const uint8_t *secret, struct mu_err *err)
{
	uint8_t first = 0;
	size_t len = 0;
	int code = tls_client_new(secret, &c->tls, err);

	if (!code)
		code = open_socket(c, DIALOG_TLS, err);
	if (!code)
		code = take_records(c, (struct mu_view){0}, err);
	if (!code)
		code = receive_some(c, &first, 1, &len, err);
	if (code)
		return code;
	if (first == hello_theirs[0]) { /* Release 0.7.0 greets at once, and then closes the connection. */
		drop(c);
		return open_socket(c, DIALOG_PLAIN, err);
	}
	if (first != TLS_FIRST_BYTE && first != TLS_ALERT_BYTE)
		return not_a_controller(c, err);
	code = take_records(c, (struct mu_view){&first, 1}, err);
	while (!code && !tls_channel(c->tls))
		code = receive_records(c, err);
	if (!code)
		c->link.channel = *tls_channel(c->tls);
	return code;
}

static int ensure_connected(struct wire_client *c, const uint8_t *secret, struct mu_err *err)
{
	if (c->fd >= 0 && c->owner != getpid())
		drop(c); /* Closes our copy; the parent's connection lives. */
	if (c->fd >= 0)
		return 0;
	return wire_client_local(c) ? open_socket(c, DIALOG_UNIX, err) : open_tls(c, secret, err);
}

static int64_t try_deadline(const struct wire_client *c, int64_t deadline)
{
	int64_t now = clock_mono_usec(), msec = c->patience_msec;
	if (c->count < 2)
		return deadline;
	if (msec == 0)
		msec = (deadline - now) / 2000;
	if (msec < PATIENCE_LEAST_MSEC)
		msec = PATIENCE_LEAST_MSEC;
	return now + msec * 1000 < deadline ? now + msec * 1000 : deadline;
}

int wire_check_size(struct mu_view request, struct mu_err *err)
{
	if (request.len <= WIRE_MAX_REQUEST - REQUEST_ID)
		return 0;
	return mu_fail(err, MU_ELIMIT, "a request of %zu bytes is too large; the limit is %d", request.len,
		       WIRE_MAX_REQUEST - REQUEST_ID);
}

int wire_request(struct wire_client *c, const struct dialog *dialog, unsigned timeout_msec, struct mu_err *err)
{
	int64_t deadline = clock_mono_usec() + (int64_t)timeout_msec * 1000;
	unsigned pause_msec = PAUSE_FIRST_MSEC;
	bool reached = false;
	struct mu_err last = {0};
	if (c->count == 0)
		return mu_fail(err, MU_EINVAL, "no controller address is configured");
	for (size_t failures = 0;;) {
		bool old = c->fd >= 0 && c->served;
		bool is_first_of_several = failures == 0 && c->count > 1 && !c->single_round;
		c->connect_msec = is_first_of_several ? FIRST_CONNECT_MSEC : CONNECT_MSEC;
		c->deadline = try_deadline(c, deadline);
		int code = ensure_connected(c, dialog->secret, &last);
		c->has_failed = code != 0;
		if (!code) {
			reached = true;
			code = dialog->run(dialog->arg, &c->link, &last);
		}
		if (code == 0)
			return 0;
		drop(c);
		if (!c->has_failed || code == MU_ELIMIT || code == MU_EINVAL || code == MU_EDISABLED)
			return mu_fail_cause(err, code, last.cause, "%s", last.text);
		if (old && code == MU_EIO)
			continue; /* The controller restarted or dropped an idle connection: it gets a fresh
				     one first. */
		wire_client_rotate(c);
		if (++failures == c->count && c->single_round)
			return mu_fail(err, reached ? MU_ETIMEOUT : MU_ECONNECT, "%s", last.text);
		if (failures % c->count == 0 && clock_left_msec(deadline) > 0) {
			unsigned left = (unsigned)clock_left_msec(deadline);
			clock_sleep_msec(pause_msec < left ? pause_msec : left);
			pause_msec = pause_msec * 2 < PAUSE_MOST_MSEC ? pause_msec * 2 : PAUSE_MOST_MSEC;
		}
		if (clock_left_msec(deadline) == 0)
			return mu_fail(err, reached ? MU_ETIMEOUT : MU_ECONNECT, "%s", last.text);
	}
}
