#include "log/net/stream.h"

#include <arpa/inet.h>
#include <assert.h>
#include <errno.h>
#include <fcntl.h>
#include <linux/sockios.h>
#include <netdb.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <unistd.h>

#include "log/net/cipher.h"
#include "log/os/clock.h"

enum { READ_BYTES = 16 * 1024, BACKLOG = 4096, HOST_MAX = 256, PORT_MAX = 6, LOOKUPS_MAX = 8 };
enum { LINGER_LOOK_MSEC = 20 };

/* ---- frames ---- */

static uint32_t get_u32(const uint8_t *p)
{
	return (uint32_t)p[0] << 24 | (uint32_t)p[1] << 16 | (uint32_t)p[2] << 8 | p[3];
}

static void set_u32(uint8_t *p, uint32_t v)
{
	p[0] = (uint8_t)(v >> 24);
	p[1] = (uint8_t)(v >> 16);
	p[2] = (uint8_t)(v >> 8);
	p[3] = (uint8_t)v;
}

static bool is_kind(uint8_t kind)
{
	return (kind >= STREAM_STEP_ASK && kind <= STREAM_SECURE) || kind == STREAM_NOTIFY ||
	       kind == STREAM_OUTPUT_ASK || kind == STREAM_OUTPUT || kind == STREAM_CONTACT ||
	       (kind >= STREAM_CALLER && kind <= STREAM_BROADCAST) ||
	       (kind >= STREAM_CONTROL_FIRST && kind <= STREAM_CONTROL_LAST);
}
static bool is_data(uint8_t kind)
{
	return kind == STREAM_STDIN || kind == STREAM_STDOUT || kind == STREAM_STDERR;
}

void stream_feed(struct stream_reader *r, const void *data, size_t len)
{
	if (r->used == r->in.len) {
		mu_buf_reset(&r->in);
		r->used = 0;
	} else if (r->used >= STREAM_MAX) {
		memmove(r->in.data, r->in.data + r->used, r->in.len - r->used);
		r->in.len -= r->used;
		r->used = 0;
	}
	if (r->cipher)
		cipher_open(r->cipher, (struct mu_view){data, len}, &r->in);
	else
		mu_buf_add(&r->in, data, len);
}

/* What stream_next returns where no whole frame is left. */
static int incomplete(const struct stream_reader *r)
{
	return r->cipher && cipher_failed(r->cipher) ? MU_EAUTH : 0;
}

int stream_next(struct stream_reader *r, struct stream_frame *ret)
{
	size_t have = r->in.len - r->used;
	if (have < STREAM_HEADER)
		return incomplete(r);
	const uint8_t *p = r->in.data + r->used;
	uint32_t len = get_u32(p);
	uint8_t kind = p[4], flags = p[5];
	if (len > STREAM_MAX || !is_kind(kind))
		return MU_EPROTO;
	if (flags & ~STREAM_FLAG_MORE || (flags && is_data(kind)))
		return MU_EPROTO;
	if (have - STREAM_HEADER < len)
		return incomplete(r);
	ret->kind = kind;
	ret->flags = flags;
	ret->channel = (uint16_t)(p[6] << 8 | p[7]);
	ret->payload = (struct mu_view){p + STREAM_HEADER, len};
	r->used += STREAM_HEADER + len;
	return 1;
}

void stream_reader_free(struct stream_reader *r)
{
	if (!r)
		return;
	mu_buf_free(&r->in);
	r->used = r->sealed = 0;
	r->cipher = cipher_free(r->cipher);
}

void stream_encrypt(struct stream_reader *r, struct cipher *cipher, const struct mu_buf *out)
{
	struct mu_buf read = r->in;
	size_t used = r->used;
	assert(!r->cipher);
	*r = (struct stream_reader){.cipher = cipher, .sealed = out->len};
	if (used < read.len)
		stream_feed(r, read.data + used, read.len - used);
	mu_buf_free(&read);
}

static void seal(struct stream_reader *r, struct mu_buf *out)
{
	if (r->cipher)
		cipher_seal(r->cipher, out, r->sealed);
	r->sealed = out->len;
}

int stream_flush(int fd, struct stream_reader *r, struct mu_buf *out, size_t *sent)
{
	int code = 0;
	seal(r, out);
	while (!code && *sent < out->len) {
		ssize_t n = send(fd, out->data + *sent, out->len - *sent, MSG_NOSIGNAL | MSG_DONTWAIT);
		if (n >= 0)
			*sent += (size_t)n;
		else if (errno == EAGAIN)
			return 0;
		else if (errno != EINTR)
			code = MU_EIO;
	}
	*sent = r->sealed = 0;
	mu_buf_reset(out);
	return code;
}

void stream_export(struct stream_reader *r, struct mu_buf *out, size_t sent, struct mu_buf *state)
{
	seal(r, out);
	set_u32(mu_buf_grow(state, 4), (uint32_t)(out->len - sent));
	if (sent < out->len)
		mu_buf_add(state, out->data + sent, out->len - sent);
	if (r->cipher)
		cipher_export(r->cipher, state);
}

int stream_import(struct stream_reader *r, struct mu_buf *out, struct mu_view state)
{
	assert(!r->cipher && !out->len);
	if (state.len < 4 || get_u32(state.data) > state.len - 4)
		return MU_EPROTO;
	size_t unsent = get_u32(state.data);
	struct mu_view keys = {state.data + 4 + unsent, state.len - 4 - unsent};
	if (keys.len && !(r->cipher = cipher_import(keys)))
		return MU_EPROTO;
	mu_buf_add(out, state.data + 4, unsent);
	r->sealed = unsent;
	return 0;
}

int stream_join(struct mu_buf *whole, const struct stream_frame *frame)
{
	if (whole->len + frame->payload.len > STREAM_JOINED_MAX)
		return MU_ELIMIT;
	mu_buf_add(whole, frame->payload.data, frame->payload.len);
	return !(frame->flags & STREAM_FLAG_MORE);
}

void stream_put(struct mu_buf *out, uint8_t kind, uint16_t channel, const void *payload, size_t len)
{
	const uint8_t *from = payload;
	do {
		size_t n = len < STREAM_MAX ? len : STREAM_MAX;
		uint8_t *p = mu_buf_grow(out, STREAM_HEADER + n);
		set_u32(p, (uint32_t)n);
		p[4] = kind;
		p[5] = n < len && !is_data(kind) ? STREAM_FLAG_MORE : 0;
		p[6] = (uint8_t)(channel >> 8);
		p[7] = (uint8_t)channel;
		if (n > 0)
			memcpy(p + STREAM_HEADER, from, n);
		from += n;
		len -= n;
	} while (len > 0);
}

void stream_put_u32(struct mu_buf *out, uint8_t kind, uint16_t channel, uint32_t value)
{
	uint8_t p[4];
	set_u32(p, value);
	stream_put(out, kind, channel, p, sizeof p);
}

int stream_get_u32(const struct stream_frame *frame, uint32_t *ret)
{
	if (frame->payload.len != 4)
		return MU_EPROTO;
	*ret = get_u32(frame->payload.data);
	return 0;
}

/* ---- credit ---- */

void stream_credit_init(struct stream_credit *c, uint32_t window_bytes)
{
	*c = (struct stream_credit){.window = window_bytes, .left = window_bytes};
}

uint32_t stream_may_send(const struct stream_credit *c)
{
	return c->left;
}

void stream_sent(struct stream_credit *c, uint32_t bytes)
{
	assert(bytes <= c->left);
	c->left -= bytes;
}

int stream_granted(struct stream_credit *c, uint32_t bytes)
{
	if (bytes > c->window - c->left)
		return MU_EPROTO;
	c->left += bytes;
	return 0;
}

int stream_received(struct stream_credit *c, uint32_t bytes)
{
	if (bytes > c->left)
		return MU_EPROTO;
	c->left -= bytes;
	return 0;
}

uint32_t stream_consumed(struct stream_credit *c, uint32_t bytes)
{
	assert(bytes <= c->window - c->left - c->owed);
	c->owed += bytes;
	if (c->owed < (c->window + 1) / 2)
		return 0;
	uint32_t grant = c->owed;
	c->left += grant;
	c->owed = 0;
	return grant;
}

/* ---- blocking helpers ---- */

/* A peer that exits before it has read everything resets the connection. That is the same as a close. */
static int socket_error_code(int error)
{
	return error == ECONNRESET || error == EPIPE ? MU_ECONNECT : MU_EIO;
}

int stream_write_all(int fd, const void *data, size_t len, struct mu_err *err)
{
	const uint8_t *p = data;
	while (len > 0) {
		ssize_t n = send(fd, p, len, MSG_NOSIGNAL);
		if (n < 0 && errno == EINTR)
			continue;
		if (n < 0)
			return mu_fail(err, socket_error_code(errno), "cannot send: %s", strerror(errno));
		p += n;
		len -= (size_t)n;
	}
	return 0;
}

int stream_send(int fd, struct stream_reader *r, struct mu_buf *out, struct mu_err *err)
{
	seal(r, out);
	int code = stream_write_all(fd, out->data, out->len, err);
	r->sealed = 0;
	mu_buf_reset(out);
	return code;
}

void stream_linger(int fd, int timeout_msec)
{
	int64_t deadline = clock_mono_usec() + (int64_t)timeout_msec * 1000;
	int family = AF_UNIX, queued = 0;
	socklen_t size = sizeof family;
	if (fd < 0 || getsockopt(fd, SOL_SOCKET, SO_DOMAIN, &family, &size) || family == AF_UNIX)
		return;
	while (ioctl(fd, SIOCOUTQ, &queued) == 0 && queued > 0 &&
	       (timeout_msec < 0 || clock_left_msec(deadline) > 0)) {
		struct pollfd p = {.fd = fd, .events = POLLIN};
		uint8_t bytes[READ_BYTES];
		if (poll(&p, 1, LINGER_LOOK_MSEC) <= 0)
			continue;
		ssize_t n = recv(fd, bytes, sizeof bytes, MSG_DONTWAIT);
		if (n == 0 || (n < 0 && errno != EAGAIN && errno != EINTR))
			return;
	}
}

int stream_read_frame(int fd, struct stream_reader *r, unsigned timeout_msec, struct stream_frame *ret,
		      struct mu_err *err)
{
	int64_t deadline = clock_mono_usec() + (int64_t)timeout_msec * 1000;
	for (;;) {
		int code = stream_next(r, ret);
		if (code == 1)
			return 0;
		if (code == MU_EAUTH)
			return mu_fail(err, code, "a message failed authentication: it was altered in transit");
		if (code < 0)
			return mu_fail(err, code, "the peer does not use the stream protocol");
		struct pollfd p = {.fd = fd, .events = POLLIN};
		int ready = poll(&p, 1, clock_left_msec(deadline));
		if (ready < 0 && errno == EINTR)
			continue;
		if (ready <= 0)
			return mu_fail(err, ready < 0 ? MU_EIO : MU_ETIMEOUT,
				       "no message received within %u ms", timeout_msec);
		uint8_t bytes[READ_BYTES];
		ssize_t n = recv(fd, bytes, sizeof bytes, MSG_DONTWAIT);
		if (n < 0 && (errno == EINTR || errno == EAGAIN))
			continue;
		if (n == 0)
			return mu_fail(err, MU_ECONNECT, "the peer closed the connection");
		if (n < 0)
			return mu_fail(err, socket_error_code(errno), "cannot receive: %s", strerror(errno));
		stream_feed(r, bytes, (size_t)n);
	}
}

/* ---- addresses ---- */

/* Splits "tcp://host:port" or "tcp://[host]:port". */
static int split_tcp(const char *address, char host[HOST_MAX], char port[PORT_MAX], struct mu_err *err)
{
	const char *p = address + strlen("tcp://"), *colon = strrchr(p, ':'), *from = p, *to = colon;
	bool bracket = *p == '[';
	if (bracket && colon && colon > p + 1 && colon[-1] == ']') {
		from = p + 1;
		to = colon - 1;
	} else if (bracket) {
		colon = NULL;
	}
	if (!colon || to == from || (size_t)(to - from) >= HOST_MAX)
		return mu_fail(err, MU_EINVAL, "address '%s' is not of the form tcp://host:port", address);
	char *end;
	long number = strtol(colon + 1, &end, 10);
	if (colon[1] < '0' || colon[1] > '9' || *end || number < 1 || number > 65535)
		return mu_fail(err, MU_EINVAL, "address '%s' has no port between 1 and 65535", address);
	memcpy(host, from, (size_t)(to - from));
	host[to - from] = '\0';
	snprintf(port, PORT_MAX, "%u", (unsigned)(uint16_t)number);
	return 0;
}

static int unix_address(const char *address, struct sockaddr_un *ret, struct mu_err *err)
{
	const char *path = address + strlen("ipc://");
	*ret = (struct sockaddr_un){.sun_family = AF_UNIX};
	if (*path != '/' || strlen(path) >= sizeof ret->sun_path)
		return mu_fail(err, MU_EINVAL, "address '%s' needs an absolute path of at most %zu bytes",
			       address, sizeof ret->sun_path - 1);
	memcpy(ret->sun_path, path, strlen(path) + 1);
	return 0;
}

static bool is_unix(const char *address)
{
	return strncmp(address, "ipc://", 6) == 0;
}

static int check_form(const char *address, struct mu_err *err)
{
	if (is_unix(address) || strncmp(address, "tcp://", 6) == 0)
		return 0;
	return mu_fail(err, MU_EINVAL, "address '%s' is neither ipc:///path nor tcp://host:port", address);
}

/* Waits until FD has connected; errno tells otherwise. A full queue of a Unix listener is asked again every
 * few milliseconds. */
static int connect_until(int fd, const struct sockaddr *sa, socklen_t len, int64_t deadline)
{
	for (;;) {
		if (connect(fd, sa, len) == 0)
			return 0;
		if (errno == EINPROGRESS || errno == EINTR)
			break;
		if (errno != EAGAIN)
			return -1;
		if (clock_left_msec(deadline) == 0) {
			errno = ETIMEDOUT;
			return -1;
		}
		clock_sleep_msec(5);
	}
	struct pollfd p = {.fd = fd, .events = POLLOUT};
	int n;
	do
		n = poll(&p, 1, clock_left_msec(deadline));
	while (n < 0 && errno == EINTR);
	int error = n == 0 ? ETIMEDOUT : 0;
	socklen_t size = sizeof error;
	if (n < 0 || (n > 0 && getsockopt(fd, SOL_SOCKET, SO_ERROR, &error, &size) < 0))
		return -1;
	errno = error;
	return error ? -1 : 0;
}

/* A node without power closes nothing, and its job may go on: it is given up after ten minutes, twice what
 * controllers wait by default. */
static void tune_tcp(int fd)
{
	int one = 1, pause_sec = 60, probes = 9;
	setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &one, sizeof one);
	setsockopt(fd, SOL_SOCKET, SO_KEEPALIVE, &one, sizeof one);
	setsockopt(fd, IPPROTO_TCP, TCP_KEEPIDLE, &pause_sec, sizeof pause_sec);
	setsockopt(fd, IPPROTO_TCP, TCP_KEEPINTVL, &pause_sec, sizeof pause_sec);
	setsockopt(fd, IPPROTO_TCP, TCP_KEEPCNT, &probes, sizeof probes);
}

/* Connections to different peers can share a local port. */
static int bind_source(int fd, int family, unsigned port)
{
	struct sockaddr_in v4 = {.sin_family = AF_INET, .sin_port = htons((uint16_t)port)};
	struct sockaddr_in6 v6 = {.sin6_family = AF_INET6, .sin6_port = v4.sin_port};
	setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &(int){1}, sizeof(int));
	return family == AF_INET ? bind(fd, (struct sockaddr *)&v4, sizeof v4) : bind(fd, (struct sockaddr *)&v6, sizeof v6);
}

/* From the local PORT, unless that is 0. */
static int connect_one(int family, const struct sockaddr *sa, socklen_t len, unsigned port, int64_t deadline,
		       int *ret_fd)
{
	int fd = socket(family, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
	if (fd < 0)
		return -1;
	if ((port && bind_source(fd, family, port) < 0) || connect_until(fd, sa, len, deadline) < 0 ||
	    fcntl(fd, F_SETFL, fcntl(fd, F_GETFL) & ~O_NONBLOCK) < 0) {
		int keep = errno;
		close(fd);
		errno = keep;
		return -1;
	}
	if (family != AF_UNIX)
		tune_tcp(fd);
	*ret_fd = fd;
	return 0;
}

/* The addresses behind "tcp://host:port": a number is taken as it is, anything else is looked up. 0,
 * MU_EINVAL, MU_ECONNECT. */
static int resolve(const char *address, struct addrinfo **ret, struct mu_err *err)
{
	char host[HOST_MAX], port[PORT_MAX];
	int code = split_tcp(address, host, port, err);
	if (code)
		return code;
	struct addrinfo want = {.ai_socktype = SOCK_STREAM, .ai_flags = AI_NUMERICSERV | AI_NUMERICHOST};
	int lookup = getaddrinfo(host, port, &want, ret);
	if (lookup == EAI_NONAME) {
		want.ai_flags = AI_NUMERICSERV | AI_ADDRCONFIG;
		lookup = getaddrinfo(host, port, &want, ret);
	}
	if (lookup)
		return mu_fail(err, MU_ECONNECT, "cannot resolve host '%s': %s", host, gai_strerror(lookup));
	return 0;
}

static int connect_from(const struct addrinfo *a, struct stream_ports from, int64_t deadline, int *ret_fd)
{
	unsigned count = from.last - from.first + 1, start = (unsigned)getpid() % count;
	for (unsigned i = 0; i < count; i++) {
		int rc = connect_one(a->ai_family, a->ai_addr, a->ai_addrlen, from.first + (start + i) % count, deadline, ret_fd);
		if (rc == 0 || !from.first || (errno != EADDRINUSE && errno != EADDRNOTAVAIL))
			return rc;
	}
	errno = EADDRINUSE;
	return -1;
}

static int connect_tcp(const char *address, struct stream_ports from, int64_t deadline, int *ret_fd, struct mu_err *err)
{
	struct addrinfo *list = NULL;
	int code = resolve(address, &list, err);
	if (code)
		return code;
	int failed = ECONNREFUSED, tried = 0, fd = -1;
	for (struct addrinfo *a = list; a && fd < 0 && tried < LOOKUPS_MAX; a = a->ai_next, tried++) {
		/* An address that drops packets, often the IPv6 one, must leave time for the others. */
		int64_t until = a->ai_next ? (clock_mono_usec() + deadline) / 2 : deadline;
		if (connect_from(a, from, until, &fd) < 0)
			failed = errno;
	}
	freeaddrinfo(list);
	errno = failed;
	if (fd < 0 && from.first && failed == EADDRINUSE)
		return mu_fail(err, MU_ECONNECT, "cannot connect to %s: all ports of SrunPortRange=%u-%u are in use; widen the range",
			       address, from.first, from.last);
	if (fd < 0)
		return mu_fail(err, MU_ECONNECT, "cannot connect to %s: %s", address, strerror(failed));
	*ret_fd = fd;
	return 0;
}

int stream_connect(const char *address, unsigned timeout_msec, int *ret_fd, struct mu_err *err)
{
	return stream_connect_from(address, (struct stream_ports){0}, timeout_msec, ret_fd, err);
}

int stream_connect_from(const char *address, struct stream_ports from, unsigned timeout_msec, int *ret_fd,
			struct mu_err *err)
{
	int64_t deadline = clock_mono_usec() + (int64_t)timeout_msec * 1000;
	int code = check_form(address, err);
	if (code)
		return code;
	if (!is_unix(address))
		return connect_tcp(address, from, deadline, ret_fd, err);
	struct sockaddr_un sa;
	code = unix_address(address, &sa, err);
	if (code)
		return code;
	if (connect_one(AF_UNIX, (struct sockaddr *)&sa, sizeof sa, 0, deadline, ret_fd) < 0)
		return mu_fail(err, MU_ECONNECT, "cannot connect to %s: %s", address, strerror(errno));
	return 0;
}

/* Removes the socket file of a process that is gone. Anything else at that path stays. */
static int clear_stale(const char *address, const struct sockaddr_un *sa, struct mu_err *err)
{
	struct stat st;
	int fd = -1;
	if (lstat(sa->sun_path, &st) < 0)
		return 0; /* bind will tell what is wrong, if anything is. */
	if (!S_ISSOCK(st.st_mode))
		return mu_fail(err, MU_EEXIST, "%s exists and is not a socket", sa->sun_path);
	int64_t deadline = clock_mono_usec() + 1000000;
	if (connect_one(AF_UNIX, (const struct sockaddr *)sa, sizeof *sa, 0, deadline, &fd) == 0) {
		close(fd);
		return mu_fail(err, MU_EEXIST, "another process is listening on %s", address);
	}
	if (errno != ECONNREFUSED)
		return mu_fail(err, MU_EEXIST, "cannot check whether %s is in use: %s", address,
			       strerror(errno));
	unlink(sa->sun_path);
	return 0;
}

static int bind_unix(int fd, const char *address, unsigned mode, struct mu_err *err)
{
	struct sockaddr_un sa;
	int code = unix_address(address, &sa, err);
	if (!code)
		code = clear_stale(address, &sa, err);
	if (code)
		return code;
	/* The mode of the unbound socket caps that of the file, so it is never wider than asked, whatever the
	 * umask. */
	if (fchmod(fd, mode) < 0 || bind(fd, (struct sockaddr *)&sa, sizeof sa) < 0 ||
	    fchmodat(AT_FDCWD, sa.sun_path, mode, AT_SYMLINK_NOFOLLOW) < 0)
		return mu_fail(err, MU_EIO, "cannot listen on %s: %s", address, strerror(errno));
	return 0;
}

static bool has_ipv6(void)
{
	int fd = socket(AF_INET6, SOCK_STREAM | SOCK_CLOEXEC, 0);
	if (fd >= 0)
		close(fd);
	return fd >= 0;
}

static int bind_tcp(const char *address, int *ret_fd, struct mu_err *err)
{
	char any[sizeof "tcp://0.0.0.0:65535 "];
	int v6_only = strncmp(address, "tcp://*6:", 9) == 0;
	bool wildcard = v6_only || strncmp(address, "tcp://*:", 8) == 0;
	if (wildcard) {
		wildcard = v6_only || has_ipv6();
		snprintf(any, sizeof any, "tcp://%s%s", wildcard ? "[::]" : "0.0.0.0", strrchr(address, ':'));
		address = any;
	}
	struct addrinfo *list = NULL;
	int code = resolve(address, &list, err), one = 1;
	if (code && err)
		err->code = MU_EINVAL; /* Nobody was to be reached: the address is wrong. */
	if (code)
		return MU_EINVAL;
	int fd = socket(list->ai_family, SOCK_STREAM | SOCK_CLOEXEC, 0);
	if (fd < 0 || setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &one, sizeof one) < 0 ||
	    (wildcard && setsockopt(fd, IPPROTO_IPV6, IPV6_V6ONLY, &v6_only, sizeof v6_only) < 0) ||
	    bind(fd, list->ai_addr, list->ai_addrlen) < 0) {
		code = mu_fail(err, MU_EIO, "cannot listen on %s: %s", address, strerror(errno));
		if (fd >= 0)
			close(fd);
		fd = -1;
	}
	freeaddrinfo(list);
	*ret_fd = fd;
	return code;
}

int stream_listen(const char *address, unsigned mode, int *ret_fd, struct mu_err *err)
{
	int fd = -1, code = check_form(address, err);
	if (code)
		return code;
	if (is_unix(address)) {
		fd = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0);
		if (fd < 0)
			return mu_fail(err, MU_EIO, "cannot create a socket: %s", strerror(errno));
		code = bind_unix(fd, address, mode, err);
	} else {
		code = bind_tcp(address, &fd, err);
	}
	if (!code && listen(fd, BACKLOG) < 0)
		code = mu_fail(err, MU_EIO, "cannot listen on %s: %s", address, strerror(errno));
	if (code) {
		if (fd >= 0)
			close(fd);
		return code;
	}
	*ret_fd = fd;
	return 0;
}
