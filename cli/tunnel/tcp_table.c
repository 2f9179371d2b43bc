/* cli/tunnel/tcp_table.c: see tcp_table.h. */
#include "cli/tunnel/tcp_table.h"

#include <errno.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

/* An IPv4 address has its IPv4-mapped form. */
struct endpoint {
	struct in6_addr address;
	uint16_t port;
};

struct tcp_socket {
	struct endpoint local, remote;
	bool listens;
	uint32_t uid;
	uint64_t inode;
};

union socket_address {
	struct sockaddr any;
	struct sockaddr_in v4;
	struct sockaddr_in6 v6;
};

static struct in6_addr map_ipv4(uint32_t address)
{
	return (struct in6_addr){.s6_addr32 = {0, 0, htonl(0xffff), address}};
}

/* "0100007F:22B8": one or four words of the address in the host's byte order, and the port. */
static bool parse_endpoint(const char *text, struct endpoint *ret)
{
	enum { WORD_DIGITS = 8 };
	size_t words = strcspn(text, ":") / WORD_DIGITS;

	if ((words != 1 && words != 4) || text[words * WORD_DIGITS] != ':')
		return false;
	for (size_t i = 0; i < words; i++) {
		char word[WORD_DIGITS + 1] = "";

		memcpy(word, text + i * WORD_DIGITS, WORD_DIGITS);
		ret->address.s6_addr32[i] = (uint32_t)strtoul(word, NULL, 16);
	}
	if (words == 1)
		ret->address = map_ipv4(ret->address.s6_addr32[0]);
	ret->port = (uint16_t)strtoul(text + words * WORD_DIGITS + 1, NULL, 16);
	return true;
}

/* False also for a socket that no process has open, whose uid means nothing. */
static bool parse_line(char *line, struct tcp_socket *ret)
{
	enum { LOCAL = 1, REMOTE, STATE, UID = 7, INODE = 9, COLUMNS };
	char *column[COLUMNS], *rest = NULL;

	for (size_t i = 0; i < COLUMNS; i++) {
		column[i] = strtok_r(i ? NULL : line, " ", &rest);
		if (!column[i])
			return false;
	}
	ret->listens = strtoul(column[STATE], NULL, 16) == TCP_LISTEN;
	ret->uid = (uint32_t)strtoul(column[UID], NULL, 10);
	ret->inode = strtoull(column[INODE], NULL, 10);
	return ret->inode && parse_endpoint(column[LOCAL], &ret->local) &&
	       parse_endpoint(column[REMOTE], &ret->remote);
}

/* The first socket for which MATCHES is true; those of IPv4 come first. */
static bool find_socket(bool (*matches)(void *arg, const struct tcp_socket *s), void *arg,
			struct tcp_socket *ret)
{
	static const char *const tables[] = {"/proc/net/tcp", "/proc/net/tcp6"};
	bool found = false;

	for (size_t i = 0; !found && i < sizeof tables / sizeof *tables; i++) {
		FILE *table = fopen(tables[i], "re");
		char line[512];

		if (!table)
			continue;
		while (!found && fgets(line, sizeof line, table))
			found = parse_line(line, ret) && matches(arg, ret);
		(void)fclose(table);
	}
	return found;
}

static struct endpoint endpoint_of(const union socket_address *address)
{
	if (address->any.sa_family == AF_INET)
		return (struct endpoint){map_ipv4(address->v4.sin_addr.s_addr), ntohs(address->v4.sin_port)};
	return (struct endpoint){address->v6.sin6_addr, ntohs(address->v6.sin6_port)};
}

static bool same_endpoint(const struct endpoint *a, const struct endpoint *b)
{
	return a->port == b->port && memcmp(&a->address, &b->address, sizeof a->address) == 0;
}

static bool has_same_endpoints(void *arg, const struct tcp_socket *s)
{
	const struct tcp_socket *wanted = arg;

	return same_endpoint(&s->local, &wanted->local) && same_endpoint(&s->remote, &wanted->remote);
}

bool tcp_peer_uid(int fd, uint32_t *ret_uid)
{
	enum { TRIES = 3 }; /* The table is no snapshot, and can skip a line while other sockets close. */
	union socket_address own = {0}, peer = {0};
	socklen_t own_len = sizeof own, peer_len = sizeof peer;
	struct tcp_socket found;

	if (getsockname(fd, &own.any, &own_len) || getpeername(fd, &peer.any, &peer_len))
		return false;
	struct tcp_socket wanted = {.local = endpoint_of(&peer), .remote = endpoint_of(&own)};

	for (int i = 0; i < TRIES; i++)
		if (find_socket(has_same_endpoints, &wanted, &found)) {
			*ret_uid = found.uid;
			return true;
		}
	return false;
}

struct listener_list {
	struct mu_arena *arena;
	struct mu_map *by_inode;
};

static bool add_own_listener(void *arg, const struct tcp_socket *s)
{
	const struct listener_list *list = arg;

	if (s->listens && s->uid == getuid())
		mu_map_put_u64(list->by_inode, s->inode,
			       mu_arena_dup(list->arena, &s->local.port, sizeof s->local.port));
	return false;
}

void tcp_own_listeners(struct mu_arena *arena, struct mu_map *by_inode)
{
	(void)find_socket(add_own_listener, &(struct listener_list){arena, by_inode},
			  &(struct tcp_socket){0});
}

struct server_search {
	uint16_t port;
	bool saw_other_user;
};

static bool is_own_server(void *arg, const struct tcp_socket *s)
{
	struct server_search *search = arg;

	if (!s->listens || s->local.port != search->port)
		return false;
	if (s->uid == getuid() || s->uid == 0)
		return true;
	search->saw_other_user = true;
	return false;
}

/* Linux takes the unspecified address for the loopback address. */
static int start_connect(const struct endpoint *to)
{
	union socket_address address = {
	    .v6 = {.sin6_family = AF_INET6, .sin6_port = htons(to->port), .sin6_addr = to->address}};
	int on = 1;

	if (IN6_IS_ADDR_V4MAPPED(&to->address))
		address.v4 = (struct sockaddr_in){.sin_family = AF_INET,
						  .sin_port = htons(to->port),
						  .sin_addr = {to->address.s6_addr32[3]}};
	int fd = socket(address.any.sa_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);

	if (fd < 0)
		return -errno;
	(void)setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &on, sizeof on);
	if (connect(fd, &address.any, sizeof address) == 0 || errno == EINPROGRESS)
		return fd;
	int cause = errno;

	close(fd);
	return -cause;
}

int tcp_connect_own_server(uint16_t port, struct mu_err *err)
{
	struct server_search search = {.port = port};
	struct tcp_socket server;

	if (!find_socket(is_own_server, &search, &server)) {
		if (search.saw_other_user)
			mu_fail(err, MU_EPERM,
				"port %u belongs to another user; check which port your server took", port);
		else
			mu_fail(err, MU_ECONNECT,
				"nothing listens on port %u; start your server, or wait for it", port);
		return -1;
	}
	int fd = start_connect(&server.local);

	/* A server on all addresses, on a host without the address ::1. */
	if (fd < 0 && !search.saw_other_user && IN6_IS_ADDR_UNSPECIFIED(&server.local.address))
		fd = start_connect(&(struct endpoint){map_ipv4(htonl(INADDR_LOOPBACK)), port});
	if (fd >= 0)
		return fd;
	mu_fail(err, MU_ECONNECT, "cannot connect to port %u: %s", port, strerror(-fd));
	return -1;
}
