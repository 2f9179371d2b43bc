/* exec/agent/watchdog/probe.c: see probe.h. */
#include "exec/agent/watchdog/probe.h"

#include <errno.h>
#include <netdb.h>
#include <netinet/in.h>
#include <poll.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "log/net/stream.h"
#include "log/os/clock.h"
#include "proto/base/arena.h"
#include "proto/base/compare.h"
#include "proto/base/map.h"
#include "proto/value/freeze_rule.h"

enum { CONTROLLERS_MAX = 64, PEERS_MAX = CONTROLLERS_MAX + MU_WITNESSES_MAX, ADDRESSES_MAX = 4 };

struct peer {
	const char *node; /* NULL for a controller */
	const char *host, *port;
	unsigned open;	 /* its connections that have not ended */
	bool is_refused; /* at one of its addresses */
	bool is_reached, has_lost_contact;
};

struct call {
	struct peer *peer;
	struct stream_reader reader;
	bool is_connected;
};

struct round {
	struct peer peer[PEERS_MAX];
	struct call call[PEERS_MAX * ADDRESSES_MAX];
	struct pollfd fd[PEERS_MAX * ADDRESSES_MAX];
	size_t peers, calls;
	bool is_own_witness;
};

/* struct addrinfo by HOST:PORT */
static struct mu_map addresses;

static void list_peers(const struct probe_targets *targets, struct round *r, struct mu_arena *arena)
{
	char *rest = mu_arena_strdup(arena, targets->witnesses->controllers);

	for (char *host; r->peers < CONTROLLERS_MAX && (host = strsep(&rest, ","));) {
		char *colon = strrchr(host, ':');

		if (!colon)
			continue;
		*colon = '\0';
		if (*host == '[') {
			host++;
			colon[-1] = '\0';
		}
		r->peer[r->peers++] = (struct peer){.host = host, .port = colon + 1};
	}
	for (size_t i = 0; i < targets->witnesses->n_node && r->peers < PEERS_MAX; i++) {
		const Mu__NodeAddr *w = targets->witnesses->node[i];

		if (mu_same_text(w->node, targets->node))
			r->is_own_witness = true;
		else if (w->node && w->addr)
			r->peer[r->peers++] = (struct peer){
			    .node = w->node, .host = w->addr, .port = mu_arena_printf(arena, "%u", w->port)};
	}
}

static const char *key_of(const struct peer *peer, struct mu_arena *arena)
{
	return mu_arena_printf(arena, "%s:%s", peer->host, peer->port);
}

bool probe_look_up(const struct probe_targets *targets, enum probe_names names)
{
	const struct addrinfo hints = {.ai_socktype = SOCK_STREAM, .ai_flags = AI_NUMERICSERV};
	MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};
	struct round *r = mu_arena_alloc(&arena, sizeof *r);
	struct mu_map found = {0};
	const uint8_t *key = NULL;
	size_t len = 0;
	bool knows_all = true;

	list_peers(targets, r, &arena);
	for (size_t i = 0; i < r->peers; i++) {
		const char *name = key_of(&r->peer[i], &arena);
		struct addrinfo *list = NULL;

		if (mu_map_get_str(&found, name))
			continue;
		bool is_kept = names == PROBE_MISSING_NAMES && mu_map_get_str(&addresses, name);

		if (is_kept || getaddrinfo(r->peer[i].host, r->peer[i].port, &hints, &list))
			list = mu_map_del_str(&addresses, name);
		if (list)
			mu_map_put_str(&found, name, list);
		else
			knows_all = false;
	}
	for (struct addrinfo *old; (old = mu_map_seek(&addresses, key, len, key != NULL, &key, &len));)
		freeaddrinfo(old);
	mu_map_clear(&addresses);
	addresses = found;
	return knows_all;
}

/* A firewall that rejects a connection causes the same error as a closed port, but by an ICMP message. Linux 5.8 and later
 * queue that message. */
static bool is_refusal(int fd, int error)
{
	struct msghdr message = {0};

	return error == ECONNREFUSED && recvmsg(fd, &message, MSG_ERRQUEUE | MSG_DONTWAIT) < 0;
}

static void start_call(struct round *r, struct peer *peer, const struct addrinfo *to)
{
	int fd = socket(to->ai_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0), on = 1;

	if (fd < 0)
		return;
	if (to->ai_family == AF_INET6)
		(void)setsockopt(fd, IPPROTO_IPV6, IPV6_RECVERR, &on, sizeof on);
	else
		(void)setsockopt(fd, IPPROTO_IP, IP_RECVERR, &on, sizeof on);
	if (connect(fd, to->ai_addr, to->ai_addrlen) && errno != EINPROGRESS) {
		peer->is_refused |= is_refusal(fd, errno);
		close(fd);
		return;
	}
	peer->open++;
	r->call[r->calls].peer = peer;
	r->fd[r->calls++] = (struct pollfd){.fd = fd, .events = POLLOUT};
}

/* These two return whether the call goes on. */
static bool ask(struct call *call, struct pollfd *fd)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf question = {0};
	struct peer *peer = call->peer;
	int error = 0;
	socklen_t len = sizeof error;

	if (getsockopt(fd->fd, SOL_SOCKET, SO_ERROR, &error, &len) || error) {
		peer->is_refused |= is_refusal(fd->fd, error);
		return false;
	}
	peer->is_reached = call->is_connected = true;
	if (!peer->node)
		return false;
	fd->events = POLLIN;
	stream_put(&question, STREAM_CONTACT, 0, peer->node, strlen(peer->node));
	return send(fd->fd, question.data, question.len, MSG_NOSIGNAL) == (ssize_t)question.len;
}

static bool read_answer(struct call *call, int fd)
{
	uint8_t bytes[256];
	struct stream_frame frame;
	ssize_t size = recv(fd, bytes, sizeof bytes, 0);
	int code;

	if (size <= 0)
		return size < 0 && errno == EAGAIN;
	stream_feed(&call->reader, bytes, (size_t)size);
	while ((code = stream_next(&call->reader, &frame)) == 1) {
		if (frame.kind == STREAM_HELLO)
			continue;
		call->peer->has_lost_contact |= frame.kind == STREAM_GRANTED;
		return false;
	}
	return code == 0;
}

static void end_call(struct round *r, size_t index)
{
	if (r->fd[index].fd < 0)
		return;
	close(r->fd[index].fd);
	r->fd[index].fd = -1;
	r->call[index].peer->open--;
	stream_reader_free(&r->call[index].reader);
}

static bool is_outage(const struct round *r, const Mu__Witnesses *witnesses)
{
	struct mu_freeze_evidence evidence = {.witnesses = (uint32_t)witnesses->n_node,
					      .without_contact = r->is_own_witness,
					      .is_sample = witnesses->is_sample};

	for (size_t i = 0; i < r->peers; i++) {
		const struct peer *peer = &r->peer[i];
		bool is_stopped = peer->is_refused && !peer->is_reached && !peer->open;

		if (peer->node) {
			evidence.without_contact += is_stopped || peer->has_lost_contact;
		} else {
			evidence.controllers++;
			evidence.refusing += is_stopped;
		}
	}
	return mu_freeze_is_outage(&evidence);
}

/* Returns whether calls are left. */
static bool serve_calls(struct round *r)
{
	bool has_calls = false;

	for (size_t i = 0; i < r->calls; i++) {
		struct call *call = &r->call[i];

		if (r->fd[i].revents &&
		    !(call->is_connected ? read_answer(call, r->fd[i].fd) : ask(call, &r->fd[i])))
			end_call(r, i);
		has_calls = has_calls || r->fd[i].fd >= 0;
	}
	return has_calls;
}

bool probe_finds_outage(const struct probe_targets *targets, int64_t deadline_usec)
{
	MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};
	struct round *r = mu_arena_alloc(&arena, sizeof *r);

	list_peers(targets, r, &arena);
	for (size_t i = 0; i < r->peers; i++) {
		const struct addrinfo *to = mu_map_get_str(&addresses, key_of(&r->peer[i], &arena));

		for (int n = 0; to && n < ADDRESSES_MAX; n++, to = to->ai_next)
			start_call(r, &r->peer[i], to);
	}
	while (serve_calls(r) && !is_outage(r, targets->witnesses) && clock_left_msec(deadline_usec) > 0)
		if (poll(r->fd, r->calls, clock_left_msec(deadline_usec)) < 0)
			break;
	bool has_found = is_outage(r, targets->witnesses);

	for (size_t i = 0; i < r->calls; i++)
		end_call(r, i);
	return has_found;
}
