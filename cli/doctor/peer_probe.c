/* cli/doctor/peer_probe.c: see peer_probe.h. */
#include "cli/doctor/peer_probe.h"

#include <netdb.h>
#include <netinet/in.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "cli/doctor/child.h"
#include "cli/doctor/network.h"
#include "log/os/clock.h"
#include "log/os/files.h"

enum { ADDRESSES_MAX = 4, RESOLVE_MSEC = 20000, IO_SEC = 2, PAUSE_MSEC = 200, BACKLOG = 8 };

struct ring {
	char **member; /* NODE=HOST */
	size_t count, self;
	unsigned port;
};

struct resolved {
	bool done, has_routable;
	int error; /* of getaddrinfo */
	size_t count;
	struct sockaddr_storage address[ADDRESSES_MAX];
	socklen_t len[ADDRESSES_MAX];
};

static const char *host_of(const struct ring *ring, size_t index)
{
	const char *equals = strchr(ring->member[index], '=');

	return equals ? equals + 1 : "";
}

static void resolve(void *arg, size_t index, void *result)
{
	const struct ring *ring = arg;
	struct resolved *r = result;
	struct addrinfo hints = {.ai_socktype = SOCK_STREAM, .ai_flags = AI_NUMERICSERV}, *found = NULL;
	char port[24];

	(void)snprintf(port, sizeof port, "%zu", ring->port + index);
	r->error = getaddrinfo(host_of(ring, index), port, &hints, &found);
	for (const struct addrinfo *a = found; a && r->count < ADDRESSES_MAX; a = a->ai_next) {
		memcpy(&r->address[r->count], a->ai_addr, a->ai_addrlen);
		r->len[r->count++] = a->ai_addrlen;
		r->has_routable |= !doctor_is_loopback(a->ai_addr);
	}
	if (found)
		freeaddrinfo(found);
	r->done = true;
}

static void print_names(const struct ring *ring, const char *node, const struct resolved *host)
{
	for (size_t i = 0; i < ring->count; i++) {
		if (!host[i].done || host[i].error)
			printf(PEER_PROBE_WORD " %s unresolved %s: %s\n", node, host_of(ring, i),
			       host[i].done ? gai_strerror(host[i].error) : "no answer");
		else if (!host[i].has_routable)
			printf(PEER_PROBE_WORD " %s loopback %s\n", node, host_of(ring, i));
	}
}

static int open_socket(int family)
{
	const struct timeval limit = {.tv_sec = IO_SEC};
	int fd = socket(family, SOCK_STREAM | SOCK_CLOEXEC, 0);

	/* Accepted sockets inherit these. The first also bounds connect. */
	if (fd >= 0) {
		(void)setsockopt(fd, SOL_SOCKET, SO_SNDTIMEO, &limit, sizeof limit);
		(void)setsockopt(fd, SOL_SOCKET, SO_RCVTIMEO, &limit, sizeof limit);
	}
	return fd;
}

/* On all addresses. Returns the descriptor, or a negated errno value. */
static int listen_on(unsigned port)
{
	const struct sockaddr_in6 any6 = {.sin6_family = AF_INET6, .sin6_port = htons((uint16_t)port)};
	const struct sockaddr_in any4 = {.sin_family = AF_INET, .sin_port = any6.sin6_port};
	int fd = open_socket(AF_INET6), rc = -1;

	if (fd >= 0) {
		(void)setsockopt(fd, IPPROTO_IPV6, IPV6_V6ONLY, &(int){0}, sizeof(int));
		rc = bind(fd, (const struct sockaddr *)&any6, sizeof any6);
	} else {
		fd = open_socket(AF_INET);
		if (fd >= 0)
			rc = bind(fd, (const struct sockaddr *)&any4, sizeof any4);
	}
	if (!rc && !listen(fd, BACKLOG))
		return fd;
	rc = -errno;
	if (fd >= 0)
		close(fd);
	return rc;
}

/* Returns 0 or an errno value. */
static int greet(const struct resolved *host, const char *greeting)
{
	int error = EHOSTUNREACH;

	for (size_t i = 0; error && i < host->count; i++) {
		int fd = open_socket(host->address[i].ss_family);

		if (fd < 0)
			continue;
		error = 0;
		if (connect(fd, (const struct sockaddr *)&host->address[i], host->len[i]) ||
		    send(fd, greeting, strlen(greeting), MSG_NOSIGNAL) < 0)
			error = errno == EINPROGRESS ? ETIMEDOUT : errno;
		close(fd);
	}
	return error;
}

static bool hears(int listener, const char *greeting)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf text = {0};

	if (poll(&(struct pollfd){.fd = listener, .events = POLLIN}, 1, PAUSE_MSEC) <= 0)
		return false;
	int fd = accept4(listener, NULL, NULL, SOCK_CLOEXEC);

	if (fd < 0)
		return false;
	(void)files_read_fd(fd, strlen(greeting), &text);
	close(fd);
	return strcmp((char *)text.data, greeting) == 0;
}

int peer_probe_run(size_t count, char **words)
{
	MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};
	const char *node = getenv("SLURMD_NODENAME");

	if (!node || count < 4)
		return 1;
	struct ring ring = {words + 2, count - 2, 0, (unsigned)strtoul(words[0], NULL, 10)};
	const char *own = mu_arena_printf(&arena, "%s=", node);

	while (ring.self < ring.count && strncmp(ring.member[ring.self], own, strlen(own)) != 0)
		ring.self++;
	if (ring.self == ring.count)
		return 1;
	int listener = listen_on(ring.port + (unsigned)ring.self), error = -1;
	const struct resolved *host =
	    child_run_tasks(resolve, &ring, ring.count, sizeof *host, RESOLVE_MSEC, &arena);
	int64_t deadline_usec = clock_mono_usec() + strtol(words[1], NULL, 10) * 1000000;
	bool heard = false;

	do {
		if (error)
			error = greet(&host[(ring.self + 1) % ring.count], ring.member[ring.self]);
		if (!heard)
			heard = hears(listener, ring.member[(ring.self + ring.count - 1) % ring.count]);
		else if (error)
			clock_sleep_msec(PAUSE_MSEC);
	} while ((error || !heard) && clock_mono_usec() < deadline_usec);
	setlinebuf(stdout);
	print_names(&ring, node, host);
	printf(PEER_PROBE_WORD " %s listen %d\n", node, listener < 0 ? -listener : 0);
	printf(PEER_PROBE_WORD " %s connect %d\n", node, error);
	printf(PEER_PROBE_WORD " %s heard %d\n", node, heard);
	if (listener >= 0)
		close(listener);
	return 0;
}
