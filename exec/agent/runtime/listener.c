/* exec/agent/runtime/listener.c: see listener.h. */
#include "exec/agent/runtime/listener.h"

#include <netdb.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "exec/common/spool.h"
#include "log/os/diag.h"
#include "log/os/offload.h"
#include "proto/config/conf_net.h"

enum {
	BIND_AGAIN_USEC = 2000000,
	FIRST_LOOKUP_MSEC = 5000,
	LOOKUP_AGAIN_USEC = 30000000,
	HOST_BYTES = sizeof((struct agent *)0)->address
};

static const char *configured_host(const struct agent *a)
{
	return a->conf->addr && a->conf->addr[0] ? a->conf->addr : a->node;
}

/* A socket that listens on both families shows an IPv4 peer as ::ffff:a.b.c.d. */
static bool print_address(const struct sockaddr *address, socklen_t len, char ret[HOST_BYTES])
{
	static const char mapped[] = "::ffff:";
	char text[HOST_BYTES];

	if (getnameinfo(address, len, text, sizeof text, NULL, 0, NI_NUMERICHOST))
		return false;
	bool is_mapped = strncmp(text, mapped, sizeof mapped - 1) == 0 && strchr(text, '.');
	(void)snprintf(ret, HOST_BYTES, "%s", is_mapped ? text + sizeof mapped - 1 : text);
	return true;
}

static bool socket_address(int fd, bool peer, char ret[HOST_BYTES])
{
	struct sockaddr_storage room;
	struct sockaddr *address = (struct sockaddr *)&room;
	socklen_t len = sizeof room;

	return (peer ? getpeername(fd, address, &len) : getsockname(fd, address, &len)) == 0 &&
	       print_address(address, len, ret);
}

/* The first address of HOST in the configured families, or else in any. Any port will do. */
static struct addrinfo *look_up(const struct agent *a, const char *host)
{
	enum mu_families families = mu_conf_families(a->config);
	struct addrinfo hints = {.ai_socktype = SOCK_DGRAM, .ai_flags = AI_NUMERICSERV}, *list = NULL;

	if (families != MU_IP_BOTH)
		hints.ai_family = families == MU_IPV6 ? AF_INET6 : AF_INET;
	int code = getaddrinfo(host, "1", &hints, &list);
	if (code && code != EAI_AGAIN && hints.ai_family != AF_UNSPEC) {
		hints.ai_family = AF_UNSPEC;
		code = getaddrinfo(host, "1", &hints, &list);
	}
	return code ? NULL : list;
}

/* The source address of this host's route to HOST. Connecting a datagram socket sends nothing. */
static bool route_source(const struct agent *a, const char *host, char ret[HOST_BYTES])
{
	struct addrinfo *to = look_up(a, host);
	int fd = to ? socket(to->ai_family, SOCK_DGRAM | SOCK_CLOEXEC, 0) : -1;
	bool found =
	    fd >= 0 && connect(fd, to->ai_addr, to->ai_addrlen) == 0 && socket_address(fd, false, ret);

	if (fd >= 0)
		close(fd);
	if (to)
		freeaddrinfo(to);
	return found;
}

/* Offloaded, as is the next. Gives HOST_BYTES with the numeric address. Reads only the start-up configuration. */
static int resolve(const char *host, const void *agent, struct mu_buf *out, struct mu_err *err)
{
	struct addrinfo *list = look_up(agent, host);
	bool found =
	    list && print_address(list->ai_addr, list->ai_addrlen, (char *)mu_buf_grow(out, HOST_BYTES));

	if (list)
		freeaddrinfo(list);
	return found ? 0 : MU_ENOENT;
}

/* Debian's hosts file maps a host's own name to 127.0.1.1, which is of no use to other nodes. The address from
 * which a controller is reached is used then. */
static int resolve_own_address(const char *host, const void *agent, struct mu_buf *out, struct mu_err *err)
{
	const struct agent *a = agent;
	char source[HOST_BYTES];
	int code = resolve(host, a, out, err);

	if (code || !mu_host_is_loopback((char *)out->data) || mu_host_is_loopback(host))
		return code;
	for (size_t i = 0; i < a->config->n_controller; i++) {
		const Mu__ControllerConf *c = a->config->controller[i];

		if (route_source(a, c->addr && c->addr[0] ? c->addr : c->name, source) &&
		    !mu_host_is_loopback(source)) {
			memcpy(out->data, source, sizeof source);
			break;
		}
	}
	return 0;
}

static void find_own_address(struct agent *a, unsigned wait_msec)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf found = {0};
	int code = offload_call(
	    &(struct offload){resolve_own_address, configured_host(a), a, 0, wait_msec, true}, &found, NULL);

	a->address_again_usec = exe_boot_usec() + (code == MU_EBUSY ? 0 : LOOKUP_AGAIN_USEC);
	if (code == 0)
		memcpy(a->address, found.data, HOST_BYTES);
}

static void open_port(struct agent *a)
{
	const char *host =
	    mu_conf_listen_host(a->config, configured_host(a), MU_WORD_CommunicationParameters_NoInAddrAny);
	struct mu_err err = {0};
	MU_CLEANUP(mu_buf_free) struct mu_buf numeric = {0};
	char address[320];

	if (!a->address_again_usec) {
		find_own_address(a, FIRST_LOOKUP_MSEC);
	} else if (strcmp(host, configured_host(a)) ==
		   0) { /* In the loop, stream_listen must not look up a name. */
		a->listen_again_usec = exe_boot_usec() + BIND_AGAIN_USEC;
		if (offload_call(
			&(struct offload){
			    .work = resolve, .name = host, .data = a, .shares_descriptors = true},
			&numeric, NULL))
			return;
		host = (char *)numeric.data;
	}
	/* A node whose name has only an IPv6 address is reachable without EnableIPv6. */
	if (strcmp(host, "0.0.0.0") == 0 && strchr(a->address, ':'))
		host = "*";
	(void)snprintf(address, sizeof address, strchr(host, ':') ? "tcp://[%s]:%u" : "tcp://%s:%u", host,
		       a->conf->port);
	if (stream_listen(address, 0, &a->tcp_listener, &err) == 0) {
		if (a->listen_fault[0])
			diag_info("listening on %s", address);
		a->listen_fault[0] = '\0';
		return;
	}
	if (strcmp(a->listen_fault, err.text) != 0)
		diag_error("%s; this node takes no jobs until that succeeds; check NodeAddr and SlurmdPort",
			   err.text);
	(void)snprintf(a->listen_fault, sizeof a->listen_fault, "%s", err.text);
	a->listen_again_usec = exe_boot_usec() + BIND_AGAIN_USEC;
}

int64_t agent_listener_due(const struct agent *a)
{
	return a->tcp_listener < 0 && a->conf->port ? a->listen_again_usec : INT64_MAX;
}

void agent_listener_turn(struct agent *a)
{
	if (exe_boot_usec() >= agent_listener_due(a))
		open_port(a);
	if (a->listen_fault_sent && !a->listen_fault[0])
		a->register_wanted = true;
}

char *agent_client_address(struct agent *a, const struct agent_client *client, struct mu_arena *arena)
{
	char peer[HOST_BYTES];

	if (client->remote)
		return socket_address(client->fd, true, peer) ? mu_arena_strdup(arena, peer) : NULL;
	if (!a->address[0] && exe_boot_usec() >= a->address_again_usec)
		find_own_address(a, 0);
	return a->address[0] ? mu_arena_strdup(arena, a->address) : NULL;
}
