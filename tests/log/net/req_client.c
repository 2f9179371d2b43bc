/* tests/log/net/req_client.c: the daemons' nng client against the controller's server and faulty ones. */
#include <criterion/criterion.h>
#include <fcntl.h>
#include <netinet/tcp.h>
#include <pthread.h>
#include <signal.h>
#include <stdatomic.h>
#include <sys/wait.h>

#include "log/net/req_client.h"
#include "log/net/stream.h"
#include "log/net/wire.h"
#include "log/os/clock.h"
#include "tests/log/net/plain_dialog.h"
#include "tests/log/net/wire_help.h"

/* A client that waited for half of LONG_MSEC would exceed the suite's limit. */
enum { LONG_MSEC = 600000, FD_MAX = 256 };
TestSuite(req_client, .timeout = 120);

struct server {
	char url[96];
	enum { ECHO, NAME, HOLD, OVERSIZE } mode;
	struct wire_server *wire;
	struct wire_call *_Atomic held;
};

static void on_request(void *arg, struct wire_call *call, const struct wire_peer *peer,
		       struct mu_view request)
{
	static uint8_t oversize[WIRE_MAX_REPLY + 1];
	struct server *s = arg;

	if (s->mode == HOLD)
		atomic_store(&s->held, call);
	else if (s->mode == OVERSIZE)
		wire_reply(call, (struct mu_view){oversize, sizeof oversize});
	else
		wire_reply(call, s->mode == NAME ? view(s->url) : request);
}

static void choose_url(struct server *s)
{
	(void)snprintf(s->url, sizeof s->url, "tcp://127.0.0.1:%u", free_port());
}

static int try_start(struct server *s)
{
	const char *url = s->url;

	if (!*url)
		choose_url(s);
	return wire_server_open(&url, 1, server_secret(), 16, view("busy"), on_request, s, &s->wire, NULL);
}

static void start(struct server *s)
{
	cr_assert_eq(try_start(s), 0, "cannot listen on %s", s->url);
}

static void stop(struct server *s)
{
	s->wire = wire_server_close(s->wire);
	if (s->held)
		wire_reply(s->held, view(""));
	s->held = NULL;
}

static struct req_client *client_of(const struct server *first, const struct server *second)
{
	const char *urls[] = {first->url, second ? second->url : NULL};

	return req_client_new(urls, second ? 2 : 1);
}

static int request(struct req_client *c, struct mu_view bytes, unsigned timeout_msec, struct mu_buf *out,
		   struct mu_err *err)
{
	const struct dialog dialog = {.run = plain_run, .arg = &(struct plain_message){bytes, out}};

	return req_client_request(c, &dialog, timeout_msec, err);
}

static void expect_answer(struct req_client *c, unsigned timeout_msec, const struct server *from)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf out = {0};
	struct mu_err err = {0};

	cr_assert_eq(request(c, view("who"), timeout_msec, &out, &err), 0, "%s", err.text);
	cr_assert_str_eq((char *)out.data, from->url);
}

Test(req_client, sizes_and_address_families)
{
	static const size_t sizes[] = {0, 1, 5000, WIRE_MAX_REQUEST - 4};
	struct server s[3] = {0};

	(void)snprintf(s[1].url, sizeof s[1].url, "ipc:///tmp/mu-req-client.%u", free_port());
	(void)snprintf(s[2].url, sizeof s[2].url, "tcp://[::1]:%u", free_port());
	for (size_t i = 0; i < 3; i++) {
		if (try_start(&s[i])) {
			cr_assert_eq(i, 2, "only IPv6 may be missing");
			continue;
		}
		struct req_client *c = client_of(&s[i], NULL);
		for (size_t k = 0; k < sizeof sizes / sizeof *sizes; k++) {
			MU_CLEANUP(mu_buf_free) struct mu_buf in = {0}, out = {0};

			memset(mu_buf_grow(&in, sizes[k]), 'a', sizes[k]);
			cr_assert_eq(request(c, (struct mu_view){in.data, in.len}, 20000, &out, NULL), 0);
			cr_assert(out.len == in.len && (!in.len || memcmp(in.data, out.data, in.len) == 0));
		}
		req_client_free(c);
		stop(&s[i]);
	}
}

static void tell_channel(void *arg, struct wire_call *call, const struct wire_peer *peer,
			 struct mu_view bytes)
{
	wire_reply(call, (struct mu_view){(const uint8_t *)&peer->channel,
					  peer->has_tls ? sizeof peer->channel : 0});
}

static int compare_channels(void *own_public, struct dialog_link *link, struct mu_err *err)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf out = {0};
	struct tls_channel seen;

	cr_assert_eq(link->exchange(link, view(""), DIALOG_NO_EFFECT, &out, err), 0);
	cr_assert(link->transport == DIALOG_TLS && out.len == sizeof seen);
	memcpy(&seen, out.data, sizeof seen);
	cr_assert_arr_eq(link->channel.peer_key, server_secret() + TLS_KEY_BYTES, TLS_KEY_BYTES);
	cr_assert_arr_eq(seen.peer_key, own_public, TLS_KEY_BYTES);
	cr_assert_arr_eq(seen.binding, link->channel.binding, TLS_BINDING_BYTES);
	return mu_fail(err, MU_EAUTH, "the dialog's own error");
}

Test(req_client, a_dialog_sees_the_channel_that_the_server_sees)
{
	uint8_t public_key[crypto_sign_PUBLICKEYBYTES], secret[crypto_sign_SECRETKEYBYTES];
	const struct dialog dialog = {secret, compare_channels, public_key};
	struct server s = {0};
	const char *url = s.url;

	cr_assert(sodium_init() >= 0);
	crypto_sign_keypair(public_key, secret);
	choose_url(&s);
	cr_assert_eq(
	    wire_server_open(&url, 1, server_secret(), 16, view("busy"), tell_channel, NULL, &s.wire, NULL),
	    0);
	struct req_client *c = client_of(&s, NULL);
	struct wire_client *plain = wire_client_new(&url, 1);

	cr_assert_eq(req_client_request(c, &dialog, LONG_MSEC, NULL), MU_EAUTH);
	cr_assert_eq(wire_request(plain, &dialog, LONG_MSEC, NULL), MU_EAUTH);
	req_client_free(c);
	wire_client_free(plain);
	stop(&s);
}

Test(req_client, rotation_and_restart)
{
	struct server s[2] = {{.mode = NAME}, {.mode = NAME}};

	start(&s[0]);
	start(&s[1]);
	struct req_client *c = client_of(&s[0], &s[1]);
	for (unsigned i = 0; i < 2 * sized(100, 300, 5000); i++) {
		expect_answer(c, LONG_MSEC, &s[i % 2]);
		req_client_rotate(c);
	}
	for (unsigned i = 0; i < 20; i++) {
		expect_answer(c, LONG_MSEC, &s[0]);
		stop(&s[0]);
		start(&s[0]);
	}
	stop(&s[0]);
	expect_answer(c, LONG_MSEC, &s[1]);
	req_client_free(c);
	stop(&s[1]);
}

static void *stop_when_asked(void *arg)
{
	struct server *s = arg;

	while (!atomic_load(&s->held))
		clock_sleep_msec(1);
	stop(s);
	return NULL;
}

Test(req_client, server_dies_during_request)
{
	struct server dying = {.mode = HOLD}, good = {.mode = NAME};
	pthread_t thread;

	start(&good);
	for (unsigned i = 0; i < sized(20, 50, 1000); i++) {
		start(&dying);
		struct req_client *c = client_of(&dying, &good);
		cr_assert_eq(pthread_create(&thread, NULL, stop_when_asked, &dying), 0);
		expect_answer(c, LONG_MSEC, &good);
		pthread_join(thread, NULL);
		req_client_free(c);
	}
	stop(&good);
}

Test(req_client, faulty_servers_are_skipped)
{
	struct server good = {.mode = NAME}, bad[] = {{.mode = HOLD}, {.mode = OVERSIZE}, {.mode = ECHO}};
	int never_accepts;

	start(&good);
	start(&bad[0]);
	start(&bad[1]);
	choose_url(&bad[2]);
	cr_assert_eq(stream_listen(bad[2].url, 0, &never_accepts, NULL), 0);
	for (size_t i = 0; i < 3; i++) {
		struct req_client *c = client_of(&bad[i], &good);

		expect_answer(c, bad[i].mode == OVERSIZE ? LONG_MSEC : 6000, &good);
		req_client_free(c);
		stop(&bad[i]);
	}
	close(never_accepts);
	stop(&good);
}

Test(req_client, errors)
{
	struct server absent = {0}, silent = {.mode = HOLD}, malformed = {.url = "tcp://127.0.0.1"};
	const struct {
		const struct server *server;
		size_t bytes;
		int code;
	} table[] = {{&absent, 1, MU_ECONNECT},
		     {&silent, 1, MU_ETIMEOUT},
		     {&malformed, 1, MU_EINVAL},
		     {&silent, WIRE_MAX_REQUEST, MU_ELIMIT}};
	static uint8_t bytes[WIRE_MAX_REQUEST];

	start(&silent);
	choose_url(&absent);
	for (size_t i = 0; i < sizeof table / sizeof *table; i++) {
		struct req_client *c = client_of(table[i].server, NULL);
		struct mu_buf out = {0};

		cr_expect_eq(request(c, (struct mu_view){bytes, table[i].bytes}, 300, &out, NULL),
			     table[i].code, "row %zu", i);
		cr_expect_eq(out.len, 0);
		req_client_free(c);
	}
	stop(&silent);
}

/* Accepts the parent's probe and its dial, stops the parent during the dial, and then echoes one request of 3 bytes. */
static bool serve_with_pause(int listener)
{
	static const uint8_t greeting[] = {0, 'S', 'P', 0, 0, 0x31, 0, 0};
	uint8_t request[1 + 8 + 4 + 3]; /* type, length, request ID, body */
	int probe = accept4(listener, NULL, NULL, SOCK_CLOEXEC);

	if (send(probe, greeting, sizeof greeting, MSG_NOSIGNAL) != sizeof greeting)
		return false;
	int dial = accept4(listener, NULL, NULL, SOCK_CLOEXEC);
	if (recv(dial, request, sizeof greeting, MSG_WAITALL) != sizeof greeting)
		return false;
	clock_sleep_msec(50); /* The client now waits for the greeting. */
	if (kill(getppid(), SIGSTOP))
		return false;
	clock_sleep_msec(3200); /* Longer than a dial may take. */
	(void)kill(getppid(), SIGCONT);
	clock_sleep_msec(50);
	/* The client closes first, because it can miss a reply if the connection ends right behind it. */
	return send(dial, greeting, sizeof greeting, MSG_NOSIGNAL) == sizeof greeting &&
	       recv(dial, request, sizeof request, MSG_WAITALL) == sizeof request &&
	       send(dial, request, sizeof request, MSG_NOSIGNAL) == sizeof request &&
	       recv(dial, request, 1, 0) == 0;
}

/* nng can lose the descriptor of a dial that is given up just as it succeeds, which is likely right after a pause. */
Test(req_client, pause_of_the_client_does_not_end_its_dial)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf out = {0};
	struct server s = {0};
	int listener, status;

	(void)snprintf(s.url, sizeof s.url, "ipc:///tmp/mu-req-client.%u", free_port());
	cr_assert_eq(stream_listen(s.url, 0600, &listener, NULL), 0);
	pid_t server = fork();
	cr_assert_geq(server, 0);
	if (server == 0)
		_exit(!serve_with_pause(listener));
	close(listener);
	struct req_client *c = client_of(&s, NULL);
	cr_expect_eq(request(c, view("who"), 30000, &out, NULL), 0);
	req_client_free(c);
	unlink(s.url + strlen("ipc://"));
	cr_assert_eq(waitpid(server, &status, 0), server);
	cr_expect_eq(status, 0, "the client gave up the dial instead of sending its request");
}

static int open_descriptors(void)
{
	int count = 0;

	for (int fd = 0; fd < FD_MAX; fd++)
		count += fcntl(fd, F_GETFD) >= 0;
	return count;
}

/* Replies race with deadlines of 1 or 2 ms, and the server's end races with the client's leaving. */
Test(req_client, abandoned_connections_leave_no_descriptors)
{
	struct server s = {.mode = NAME};
	int before = 0;

	for (unsigned round = 0; round < sized(100, 300, 1000); round++) {
		start(&s);
		struct req_client *c = client_of(&s, NULL);
		for (unsigned i = 0; i < 4; i++) {
			MU_CLEANUP(mu_buf_free) struct mu_buf out = {0};

			(void)request(c, view("who"), 1 + i % 2, &out, NULL);
			req_client_rotate(c);
		}
		expect_answer(c, LONG_MSEC, &s);
		if (round == 0)
			before = open_descriptors();
		stop(&s);
		start(&s);
		expect_answer(c, LONG_MSEC, &s);
		req_client_free(c);
		stop(&s);
	}
	start(&s);
	struct req_client *c = client_of(&s, NULL);
	expect_answer(c, LONG_MSEC, &s);
	for (int i = 0; i < 1000 && open_descriptors() > before; i++)
		clock_sleep_msec(10);
	cr_expect_leq(open_descriptors(), before);
	req_client_free(c);
	stop(&s);
}

Test(req_client, descriptors_are_close_on_exec_and_watch_the_host)
{
	struct server s = {.mode = NAME};
	bool was_open[FD_MAX];
	int watched = 0;

	for (int fd = 0; fd < FD_MAX; fd++)
		was_open[fd] = fcntl(fd, F_GETFD) >= 0;
	start(&s);
	struct req_client *c = client_of(&s, NULL);
	expect_answer(c, LONG_MSEC, &s);
	for (int fd = 0; fd < FD_MAX; fd++) {
		int msec = 0;
		socklen_t size = sizeof msec;

		cr_expect(was_open[fd] || fcntl(fd, F_GETFD) != 0, "descriptor %d would be inherited", fd);
		watched += !getsockopt(fd, IPPROTO_TCP, TCP_USER_TIMEOUT, &msec, &size) && msec == 6000;
	}
	cr_expect_eq(watched, 1);
	req_client_free(c);
	stop(&s);
}
