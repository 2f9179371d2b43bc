/* log/net/req_client.c: see req_client.h.
 *
 * A client has one REQ socket for its whole life and at most one dialer. nng would spread requests over all
 * connected controllers and resend them by its own rules, so redialing and resending are off and the choice
 * of controller is made here.
 *
 * In nng 1.5.2 a dial either has no time limit or reports no error, and it tries only the first address of a
 * name. A plain connection therefore finds a listening address first, and nng dials that one by number.
 * Closing a dialer while it connects can leak the descriptor or block nng's cleanup thread, so a dial is
 * given its full time, and a dialer is closed before it can dial again: nng redials half of the lost
 * connections at once, whatever delay is set. A Unix socket whose reply arrives just at the deadline can still block
 * that thread. Keepalive intervals cannot be set through nng, so they are set on the socket directly. */
#include "log/net/req_client.h"

#include <dirent.h>
#include <errno.h>
#include <netdb.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <nng/nng.h>
#include <nng/protocol/reqrep0/req.h>
#include <poll.h>
#include <pthread.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>
#ifdef __SANITIZE_ADDRESS__
#include <sanitizer/lsan_interface.h>
#endif

#include "log/net/nng_engine.h"
#include "log/net/stream.h"
#include "log/net/wire.h"
#include "log/os/clock.h"
#include "proto/base/alloc.h"

enum {
	REQUEST_ID_BYTES = 4,
	URL_BYTES = 160,
	CONNECT_MSEC = 1000,
	DIAL_MSEC = 3000, /* for an address that has just accepted a connection */
	DIAL_STEP_MSEC = 500,
	REDIAL_MSEC = 1 << 30, /* half of the random delays below this are negative: no delay */
	PAUSE_MIN_MSEC = 50,   /* between rounds over all addresses; doubles */
	PAUSE_MAX_MSEC = 500,
	ATTEMPT_MIN_MSEC = 1000,
	DEAD_HOST_MSEC = 6000,
	QUICK_PATIENCE_MSEC = 7000,
	QUICK_DEAD_HOST_MSEC = 2000,
	FIRST_CONNECT_MSEC = 300, /* for a request's first address, if it has others */
};

enum { CONNECTED = 1, DISCONNECTED = 2, COMPLETED = 4 };

struct req_client {
	char **addresses;
	size_t count, current;
	bool rotated; /* the connection belongs to an earlier address */
	unsigned unanswered;
	unsigned patience_msec; /* 0: half of the remaining time */
	nng_socket socket;
	nng_aio *aio;		       /* NULL until the socket is open */
	struct wire_client *plain;     /* replaces the dialer for an address that nng cannot dial */
	struct nng_engine_config *tls; /* of the dialer, unless that is for a Unix socket */
	struct dialog_link link;
	int64_t attempt_usec; /* the deadline of the present attempt */
	bool has_failed;      /* the connection has, in that attempt */

	pthread_mutex_t lock; /* guards the rest against nng's threads; never held while closing */
	pthread_cond_t changed;
	nng_dialer dialer; /* ID 0: none */
	nng_pipe pipe;
	int fd; /* of the pipe, or -1; valid until DISCONNECTED */
	struct sockaddr_storage peer;
	int dead_host_msec;
	unsigned events;
};

static int64_t deadline_within(int64_t msec, int64_t deadline_usec)
{
	int64_t end_usec = clock_mono_usec() + msec * 1000;

	return end_usec < deadline_usec ? end_usec : deadline_usec;
}

/* ---- callbacks, on nng's threads ---- */

static bool is_connection(int fd, uint16_t local_port, const struct sockaddr_storage *peer)
{
	struct sockaddr_storage remote = {0};
	struct sockaddr_in6 local = {0}; /* the port has the same offset in both families */
	socklen_t remote_size = sizeof remote, local_size = sizeof local;

	return !getpeername(fd, (struct sockaddr *)&remote, &remote_size) &&
	       memcmp(&remote, peer, remote_size) == 0 &&
	       !getsockname(fd, (struct sockaddr *)&local, &local_size) && local.sin6_port == local_port;
}

/* The descriptor of a TCP pipe, or -1. nng does not offer it, so it is found by its addresses in /proc. */
static int find_descriptor(nng_pipe pipe, const struct sockaddr_storage *peer)
{
	nng_sockaddr local;
	int found = -1;

	if (peer->ss_family == AF_UNIX || nng_pipe_get_addr(pipe, NNG_OPT_LOCADDR, &local))
		return -1;
	uint16_t port = local.s_family == NNG_AF_INET ? local.s_in.sa_port : local.s_in6.sa_port;
	DIR *dir = opendir("/proc/self/fd");
	if (!dir)
		return -1;
	for (const struct dirent *entry; found < 0 && (entry = readdir(dir));) {
		int fd = (int)strtol(entry->d_name, NULL, 10);

		if (is_connection(fd, port, peer))
			found = fd;
	}
	(void)closedir(dir);
	return found;
}

/* Lets the kernel notice a vanished host during a long poll. Otherwise the attempt's deadline applies. */
static void set_keepalive(int fd, int dead_host_msec)
{
	const int options[][3] = {{SOL_SOCKET, SO_KEEPALIVE, 1},
				  {IPPROTO_TCP, TCP_KEEPIDLE, dead_host_msec / 2000},
				  {IPPROTO_TCP, TCP_KEEPINTVL, 1},
				  {IPPROTO_TCP, TCP_KEEPCNT, 3},
				  {IPPROTO_TCP, TCP_USER_TIMEOUT, dead_host_msec}};

	for (size_t i = 0; fd >= 0 && i < sizeof options / sizeof *options; i++)
		(void)setsockopt(fd, options[i][0], options[i][1], &options[i][2], sizeof(int));
}

/* The lock makes a second caller wait until the dialer has stopped. */
static void close_dialer(nng_dialer dialer)
{
	static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;

	pthread_mutex_lock(&lock);
	(void)nng_dialer_close(dialer);
	pthread_mutex_unlock(&lock);
}

static void on_pipe_event(nng_pipe pipe, nng_pipe_ev event, void *arg)
{
	struct req_client *c = arg;

	/* nng redials when this returns. Closing is safe here because 1.5.2 holds no lock. */
	if (event == NNG_PIPE_EV_REM_POST)
		close_dialer(nng_pipe_dialer(pipe));
	pthread_mutex_lock(&c->lock);
	if (event == NNG_PIPE_EV_ADD_PRE) {
		if (nng_dialer_id(nng_pipe_dialer(pipe)) == nng_dialer_id(c->dialer)) {
			c->pipe = pipe;
			c->fd = find_descriptor(pipe, &c->peer);
			set_keepalive(c->fd, c->dead_host_msec);
			if (c->tls)
				nng_engine_config_watch(c->tls, c->fd);
		}
	} else if (nng_pipe_id(pipe) == nng_pipe_id(c->pipe)) {
		c->events |= event == NNG_PIPE_EV_ADD_POST ? CONNECTED : DISCONNECTED;
		pthread_cond_signal(&c->changed);
	}
	pthread_mutex_unlock(&c->lock);
	/* The descriptor of a connection that has ended already cannot be found. */
	if (event == NNG_PIPE_EV_ADD_PRE && nng_pipe_get_addr(pipe, NNG_OPT_REMADDR, &(nng_sockaddr){0}))
		(void)nng_pipe_close(pipe);
}

static void on_completion(void *arg)
{
	struct req_client *c = arg;

	pthread_mutex_lock(&c->lock);
	c->events |= COMPLETED;
	pthread_cond_signal(&c->changed);
	pthread_mutex_unlock(&c->lock);
}

/* Returns those of WANTED that have happened, or 0 at the deadline. */
static unsigned wait_for_events(struct req_client *c, unsigned wanted, int64_t deadline_usec)
{
	struct timespec until;

	(void)clock_gettime(CLOCK_MONOTONIC, &until);
	int64_t nsec = until.tv_nsec + (int64_t)clock_left_msec(deadline_usec) * 1000000;
	until.tv_sec += nsec / 1000000000;
	until.tv_nsec = nsec % 1000000000;
	pthread_mutex_lock(&c->lock);
	for (int late = 0; !late && !(c->events & wanted);)
		late = pthread_cond_clockwait(&c->changed, &c->lock, CLOCK_MONOTONIC, &until);
	wanted &= c->events;
	pthread_mutex_unlock(&c->lock);
	return wanted;
}

/* ---- connecting ---- */

/* nng initializes itself when the first socket is opened. The lock orders that before its use by other threads. */
static int open_socket(struct req_client *c, struct mu_err *err)
{
	static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
	sigset_t all, before;

	(void)sigfillset(&all);
	(void)pthread_sigmask(SIG_SETMASK, &all, &before); /* nng's threads inherit the mask */
	pthread_mutex_lock(&lock);
	int rv = nng_req0_open(&c->socket);
	if (!rv && nng_engine_register())
		abort(); /* The library is not the one whose headers this was compiled with. */
	pthread_mutex_unlock(&lock);
	(void)pthread_sigmask(SIG_SETMASK, &before, NULL);
	if (rv)
		return mu_fail(err, MU_ECONNECT, "cannot open an nng socket: %s", nng_strerror(rv));
	if (nng_socket_set_ms(c->socket, NNG_OPT_REQ_RESENDTIME, NNG_DURATION_INFINITE) ||
	    nng_pipe_notify(c->socket, NNG_PIPE_EV_ADD_PRE, on_pipe_event, c) ||
	    nng_pipe_notify(c->socket, NNG_PIPE_EV_ADD_POST, on_pipe_event, c) ||
	    nng_pipe_notify(c->socket, NNG_PIPE_EV_REM_POST, on_pipe_event, c) ||
	    nng_aio_alloc(&c->aio, on_completion, c))
		abort(); /* out of memory */
	return 0;
}

/* Closing a pipe while a reply arrives can block nng's cleanup thread. A failed read ends it safely. */
static void end_pipe(struct req_client *c)
{
	pthread_mutex_lock(&c->lock);
	bool ending = nng_pipe_id(c->pipe) > 0 && c->fd >= 0 && !(c->events & DISCONNECTED) &&
		      !shutdown(c->fd, SHUT_RDWR);
	pthread_mutex_unlock(&c->lock);
	if (ending)
		(void)wait_for_events(c, DISCONNECTED, deadline_within(CONNECT_MSEC, INT64_MAX));
}

static void disconnect(struct req_client *c)
{
	nng_dialer dialer = c->dialer;

	end_pipe(c);
	pthread_mutex_lock(&c->lock);
	c->dialer = (nng_dialer)NNG_DIALER_INITIALIZER;
	c->pipe = (nng_pipe)NNG_PIPE_INITIALIZER;
	c->events = 0;
	pthread_mutex_unlock(&c->lock);
	if (nng_dialer_id(dialer) > 0)
		close_dialer(dialer);
	c->plain = wire_client_free(c->plain);
	c->tls = nng_engine_config_free(c->tls);
	c->rotated = false;
}

/* Finds where ADDRESS accepts a connection, and waits for its server's first byte. That is the beginning of a hello on a
 * Unix socket. Over TCP it is the alert with which TLS refuses an empty ClientHello, which costs the server no
 * cryptography. */
static int probe(const char *address, int connect_msec, int64_t deadline_usec,
		 struct sockaddr_storage *ret_peer, uint8_t *ret_first, struct mu_err *err)
{
	static const uint8_t empty_hello[] = {TLS_FIRST_BYTE, 3, 1, 0, 4, 1, 0, 0, 0};
	socklen_t size = sizeof *ret_peer;
	struct pollfd p = {.events = POLLIN};
	int ready, wait_msec = clock_left_msec(deadline_within(connect_msec, deadline_usec));
	int code = stream_connect(address, (unsigned)wait_msec, &p.fd, err);

	if (code)
		return code;
	bool is_connected = getpeername(p.fd, (struct sockaddr *)ret_peer, &size) == 0;

	if (is_connected && ret_peer->ss_family != AF_UNIX) /* A failure shows below. */
		(void)send(p.fd, empty_hello, sizeof empty_hello, MSG_NOSIGNAL | MSG_DONTWAIT);
	do
		ready = poll(&p, 1, clock_left_msec(deadline_usec));
	while (ready < 0 && errno == EINTR);
	if (ready == 0)
		code = mu_fail(err, MU_ETIMEOUT, "%s is not responding", address);
	else if (!is_connected || recv(p.fd, ret_first, 1, MSG_DONTWAIT) != 1)
		code = mu_fail(err, MU_EIO, "connection to %s lost while connecting", address);
	(void)close(p.fd);
	return code;
}

/* False if nng cannot dial PEER: it resolves even numbers with AI_ADDRCONFIG, which rejects the loopback
 * address of a family in which the host has no other address. */
static bool format_tcp_url(const struct sockaddr_storage *peer, char ret_url[URL_BYTES])
{
	struct addrinfo hints = {.ai_flags = AI_ADDRCONFIG | AI_NUMERICHOST}, *found;
	char host[URL_BYTES / 2], port[8];

	if (getnameinfo((const struct sockaddr *)peer, sizeof *peer, host, sizeof host, port, sizeof port,
			NI_NUMERICHOST | NI_NUMERICSERV) ||
	    getaddrinfo(host, NULL, &hints, &found))
		return false;
	freeaddrinfo(found);
	(void)snprintf(ret_url, URL_BYTES,
		       peer->ss_family == AF_INET6 ? "tls+tcp://[%s]:%s" : "tls+tcp://%s:%s", host, port);
	return true;
}

/* Waits in steps, so that a pause of this process uses up one step and not the dial's whole time. */
static bool wait_for_dial(struct req_client *c)
{
	for (int waited_msec = 0; waited_msec < DIAL_MSEC; waited_msec += DIAL_STEP_MSEC)
		if (wait_for_events(c, CONNECTED | DISCONNECTED, deadline_within(DIAL_STEP_MSEC, INT64_MAX)))
			return true;
	return false;
}

static int create_dialer(const struct req_client *c, const char *url, nng_dialer *ret_dialer)
{
#ifdef __SANITIZE_ADDRESS__
	/* nng 1.5.2 loses the dialer's transport if the dial succeeds at the instant it is given up. */
	__lsan_disable();
#endif
	int rv = nng_dialer_create(ret_dialer, c->socket, url);
#ifdef __SANITIZE_ADDRESS__
	__lsan_enable();
#endif
	return rv;
}

static int dial(struct req_client *c, const char *url, const struct sockaddr_storage *peer,
		struct mu_err *err)
{
	const char *address = c->addresses[c->current];
	nng_dialer dialer;
	int rv = create_dialer(c, url, &dialer);

	if (!rv) {
		bool is_quick = c->patience_msec && c->patience_msec < QUICK_PATIENCE_MSEC;

		pthread_mutex_lock(&c->lock);
		c->dialer = dialer;
		c->peer = *peer;
		c->dead_host_msec = is_quick ? QUICK_DEAD_HOST_MSEC : DEAD_HOST_MSEC;
		pthread_mutex_unlock(&c->lock);
		rv = nng_dialer_set_size(dialer, NNG_OPT_RECVMAXSZ, WIRE_MAX_REPLY + REQUEST_ID_BYTES);
	}
	if (!rv && c->tls)
		rv = nng_dialer_set_ptr(dialer, NNG_OPT_TLS_CONFIG, nng_engine_config_option(c->tls));
	if (!rv)
		rv = nng_dialer_set_ms(dialer, NNG_OPT_RECONNMINT, REDIAL_MSEC);
	if (!rv)
		rv = nng_dialer_start(dialer, NNG_FLAG_NONBLOCK);
	if (rv)
		return mu_fail(err, MU_ECONNECT, "cannot connect to %s: %s", address, nng_strerror(rv));
	if (wait_for_dial(c))
		return 0;
	if (c->tls && nng_engine_config_failure(c->tls))
		return mu_fail(err, MU_EPROTO, "connection to %s: %s", address,
			       nng_engine_config_failure(c->tls));
	return mu_fail(err, MU_ETIMEOUT, "%s is not responding", address);
}

static int connect_current(struct req_client *c, int connect_msec, const uint8_t *secret, struct mu_err *err)
{
	const char *address = c->addresses[c->current];
	int64_t probe_usec = c->patience_msec ? deadline_within(DIAL_MSEC, c->attempt_usec) : c->attempt_usec;
	struct sockaddr_storage peer = {0};
	char url[URL_BYTES];
	uint8_t first = 0;
	int code = c->aio ? 0 : open_socket(c, err);

	if (!code)
		code = probe(address, connect_msec, probe_usec, &peer, &first, err);
	if (code)
		return code;
	c->link = (struct dialog_link){.address = address, .transport = DIALOG_UNIX, .owner = c};
	if (peer.ss_family == AF_UNIX)
		return dial(c, address, &peer, err);
	/* The other client also knows what to do with a server that has no TLS. */
	if (first != TLS_ALERT_BYTE || !format_tcp_url(&peer, url)) {
		c->plain = wire_client_new(&address, 1);
		wire_client_single_round(c->plain, true);
		return 0;
	}
	code = nng_engine_config_new(secret, &c->tls, err);
	if (!code)
		code = dial(c, url, &peer, err);
	if (code)
		return code;
	/* nng reports a pipe only after the hellos, which follow the handshake. */
	c->link.transport = DIALOG_TLS;
	c->link.channel = *nng_engine_config_channel(c->tls);
	return 0;
}

/* ---- requests ---- */

/* Runs one send or receive to its end, and cancels it if the connection or the time ends first. */
static int run_operation(struct req_client *c, void (*start)(nng_socket, nng_aio *), int64_t deadline_usec,
			 struct mu_err *err)
{
	const char *address = c->addresses[c->current];

	pthread_mutex_lock(&c->lock);
	c->events &= ~(unsigned)COMPLETED;
	pthread_mutex_unlock(&c->lock);
	start(c->socket, c->aio);
	unsigned events = wait_for_events(c, COMPLETED | DISCONNECTED, deadline_usec);
	if (!(events & COMPLETED))
		nng_aio_cancel(c->aio);
	nng_aio_wait(c->aio);
	if (nng_aio_result(c->aio) == 0)
		return 0;
	if (!events)
		return mu_fail(err, MU_ETIMEOUT, "%s is not responding", address);
	return mu_fail(err, MU_EIO, "connection to %s lost while waiting for the reply", address);
}

static int send_and_receive(struct req_client *c, struct mu_view request, struct mu_buf *out,
			    struct mu_err *err)
{
	nng_msg *message;

	if (nng_msg_alloc(&message, 0) || nng_msg_append(message, request.data, request.len))
		abort();
#ifdef __SANITIZE_ADDRESS__
	/* nng 1.5.2 loses the message if the connection ends at the instant it is sent. */
	__lsan_ignore_object(message);
#endif
	nng_aio_set_msg(c->aio, message);
	if (c->tls)
		nng_engine_config_announce(c->tls, message);
	/* The send must end first: nng 1.5.2 crashes if a receive is cancelled during it. */
	int code = run_operation(c, nng_send_aio, c->attempt_usec, err);
	if (code) {
		nng_msg_free(message);
		return code;
	}
	code = run_operation(c, nng_recv_aio, c->attempt_usec, err);
	if (code)
		return code;
	message = nng_aio_get_msg(c->aio);
	mu_buf_add(out, nng_msg_body(message), nng_msg_len(message));
	nng_msg_free(message);
	return 0;
}

static int exchange(struct dialog_link *link, struct mu_view message, enum dialog_effect effect,
		    struct mu_buf *out, struct mu_err *err)
{
	struct req_client *c = link->owner;
	int code = wire_check_size(message, err);

	if (code)
		return code;
	code = send_and_receive(c, message, out, err);
	c->has_failed = code != 0;
	if (code && effect == DIALOG_MAY_ACT)
		c->unanswered++;
	return code;
}

static int run_dialog(struct req_client *c, const struct dialog *dialog, struct mu_err *err)
{
	if (!c->plain) {
		c->link.exchange = exchange;
		return dialog->run(dialog->arg, &c->link, err);
	}
	unsigned before = wire_client_unanswered(c->plain);
	int code = wire_request(c->plain, dialog, (unsigned)clock_left_msec(c->attempt_usec), err);

	c->unanswered += wire_client_unanswered(c->plain) - before;
	c->has_failed = code == MU_ECONNECT || code == MU_ETIMEOUT;
	return code;
}

/* A server that hangs may use half of the remaining time, if there is another one to try. */
static int64_t attempt_deadline(const struct req_client *c, unsigned timeouts, int64_t deadline_usec)
{
	int64_t msec = clock_left_msec(deadline_usec) / 2;

	if (c->patience_msec)
		msec = c->patience_msec * (1 + (int64_t)timeouts);
	if (c->count < 2)
		return deadline_usec;
	return deadline_within(msec < ATTEMPT_MIN_MSEC ? ATTEMPT_MIN_MSEC : msec, deadline_usec);
}

int req_client_request(struct req_client *c, const struct dialog *dialog, unsigned timeout_msec,
		       struct mu_err *err)
{
	int64_t deadline_usec = clock_mono_usec() + (int64_t)timeout_msec * 1000;
	int pause_msec = PAUSE_MIN_MSEC;
	struct mu_err last = {0};
	bool reached = false;
	size_t failures = 0;
	unsigned timeouts = 0;

	if (c->count == 0)
		return mu_fail(err, MU_EINVAL, "no controller address is configured");
	if (c->rotated || wait_for_events(c, DISCONNECTED, 0))
		disconnect(c);
	do {
		bool reused = c->plain || nng_dialer_id(c->dialer) > 0;
		int connect_msec = failures == 0 && c->count > 1 ? FIRST_CONNECT_MSEC : CONNECT_MSEC;

		c->attempt_usec = attempt_deadline(c, timeouts, deadline_usec);
		int code = reused ? 0 : connect_current(c, connect_msec, dialog->secret, &last);

		c->has_failed = code != 0;
		if (!code)
			code = run_dialog(c, dialog, &last);
		if (!code)
			return 0;
		disconnect(c);
		if (!c->has_failed || code == MU_EINVAL || code == MU_EDISABLED)
			return mu_fail_cause(err, code, last.cause, "%s", last.text);
		reached = reached || code != MU_ECONNECT;
		/* The controller may have restarted or closed an idle connection: try a new one first. */
		if (reused && code == MU_EIO)
			continue;
		timeouts += code == MU_ETIMEOUT;
		c->current = (c->current + 1) % c->count;
		if (++failures % c->count == 0) {
			clock_sleep_msec(
			    (unsigned)clock_left_msec(deadline_within(pause_msec, deadline_usec)));
			pause_msec = pause_msec * 2 < PAUSE_MAX_MSEC ? pause_msec * 2 : PAUSE_MAX_MSEC;
		}
	} while (clock_left_msec(deadline_usec) > 0);
	return mu_fail(err, reached ? MU_ETIMEOUT : MU_ECONNECT, "no controller answered within %u.%u s: %s",
		       timeout_msec / 1000, timeout_msec % 1000 / 100, last.text);
}

unsigned req_client_unanswered(const struct req_client *c)
{
	return c->unanswered;
}

void req_client_rotate(struct req_client *c)
{
	c->rotated = true;
	if (c->count > 0)
		c->current = (c->current + 1) % c->count;
}

void req_client_set_patience(struct req_client *c, unsigned msec)
{
	c->patience_msec = msec;
}

size_t req_client_current(const struct req_client *c)
{
	return c->current;
}

void req_client_select(struct req_client *c, size_t index)
{
	c->rotated |= index != c->current;
	c->current = index % c->count;
}

struct req_client *req_client_new(const char *const *addresses, size_t count)
{
	struct req_client *c = mu_calloc(1, sizeof *c);
	char **copies = (char **)mu_calloc(count + 1, sizeof *copies);

	for (size_t i = 0; i < count; i++)
		copies[i] = mu_allocated(strdup(addresses[i]));
	c->addresses = copies;
	c->count = count;
	pthread_mutex_init(&c->lock, NULL);
	pthread_cond_init(&c->changed, NULL);
	return c;
}

struct req_client *req_client_free(struct req_client *c)
{
	if (!c)
		return NULL;
	disconnect(c);
	if (c->aio) {
		(void)nng_close(c->socket); /* waits for the pipes and their callbacks */
		nng_aio_free(c->aio);
	}
	pthread_cond_destroy(&c->changed);
	pthread_mutex_destroy(&c->lock);
	for (size_t i = 0; i < c->count; i++)
		free(c->addresses[i]);
	free((void *)c->addresses);
	free(c);
	return NULL;
}
