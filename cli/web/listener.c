/* cli/web/listener.c: see listener.h. */
#include "cli/web/listener.h"

#include <errno.h>
#include <netdb.h>
#include <netinet/in.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <unistd.h>

#include "proto/value/units.h"

static bool is_loopback(const struct sockaddr *address)
{
	if (address->sa_family == AF_INET6)
		return IN6_IS_ADDR_LOOPBACK(&((const struct sockaddr_in6 *)address)->sin6_addr);
	return address->sa_family == AF_INET &&
	       ntohl(((const struct sockaddr_in *)address)->sin_addr.s_addr) >> 24 == IN_LOOPBACKNET;
}

/* Returns 0 or an errno value. */
static int listen_on(struct web_listeners *listeners, const char *text, const struct sockaddr *address,
		     socklen_t len)
{
	const int on = 1;

	if (listeners->count == WEB_LISTENERS_MAX)
		return EMFILE;
	int fd = socket(address->sa_family, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
	if (fd < 0)
		return errno;
	(void)setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &on, sizeof on);
	if (address->sa_family == AF_INET6)
		(void)setsockopt(fd, IPPROTO_IPV6, IPV6_V6ONLY, &on, sizeof on);
	if (bind(fd, address, len) || listen(fd, SOMAXCONN)) {
		int error = errno;

		close(fd);
		return error;
	}
	listeners->item[listeners->count++] =
	    (struct web_listener){fd, text, address->sa_family == AF_UNIX, is_loopback(address)};
	return 0;
}

static void remove_dead_socket(const struct sockaddr_un *address)
{
	struct stat st;

	if (lstat(address->sun_path, &st) || !S_ISSOCK(st.st_mode))
		return;
	int fd = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
	if (fd < 0)
		return;
	if (connect(fd, (const struct sockaddr *)address, sizeof *address) && errno == ECONNREFUSED)
		(void)unlink(address->sun_path);
	close(fd);
}

static int add_unix(struct web_listeners *listeners, const char *text, const char *path, struct mu_err *err)
{
	struct sockaddr_un address = {.sun_family = AF_UNIX};

	if (!*path || strlen(path) >= sizeof address.sun_path)
		return mu_fail(err, MU_EINVAL, "Invalid address \"%s\": the path must have 1 to %zu bytes",
			       text, sizeof address.sun_path - 1);
	if (listeners->only_check)
		return 0;
	memcpy(address.sun_path, path, strlen(path));
	remove_dead_socket(&address);
	mode_t mask = umask(0111);
	int error = listen_on(listeners, text, (const struct sockaddr *)&address, sizeof address);
	umask(mask);
	return error ? mu_fail(err, MU_EIO, "Cannot listen on %s: %s", text, strerror(error)) : 0;
}

static int check_protection(const struct web_listeners *listeners, const char *text,
			    const struct addrinfo *found, struct mu_err *err)
{
	for (const struct addrinfo *a = found; a && !listeners->has_tls; a = a->ai_next)
		if (!is_loopback(a->ai_addr))
			return mu_fail(
			    err, MU_EINVAL,
			    "Refusing to listen on %s, where tokens would cross the network in clear text; "
			    "add --tls-cert and --tls-key, or --behind-tls-proxy if a proxy adds TLS",
			    text);
	return 0;
}

static int add_tcp(struct web_listeners *listeners, const char *text, const char *host, const char *port,
		   struct mu_err *err)
{
	const struct addrinfo hints = {.ai_socktype = SOCK_STREAM, .ai_flags = AI_PASSIVE | AI_NUMERICSERV};
	struct addrinfo *found = NULL;
	unsigned before = listeners->count;
	int error = getaddrinfo(*host ? host : NULL, port, &hints, &found);

	if (error)
		return mu_fail(err, MU_EINVAL, "Cannot listen on %s: %s", text, gai_strerror(error));
	int code = check_protection(listeners, text, found, err);

	if (code || listeners->only_check) {
		freeaddrinfo(found);
		return code;
	}
	/* A name may have an IPv6 address on a host without IPv6. */
	bool fatal = false;
	for (const struct addrinfo *a = found; a && !fatal; a = a->ai_next) {
		error = listen_on(listeners, text, a->ai_addr, a->ai_addrlen);
		fatal = error && error != EAFNOSUPPORT && error != EADDRNOTAVAIL;
	}
	freeaddrinfo(found);
	if (fatal || listeners->count == before)
		return mu_fail(err, MU_EIO, "Cannot listen on %s: %s", text, strerror(error));
	return 0;
}

int web_listeners_add(struct web_listeners *listeners, const char *address, struct mu_err *err)
{
	const char *colon = strrchr(address, ':');
	char host[NI_MAXHOST];
	int64_t port = 0;

	if (strncmp(address, "unix:", 5) == 0)
		return add_unix(listeners, address, address + 5, err);
	if (!colon || mu_number_parse("port", colon + 1, 1, 65535, &port, NULL))
		return mu_fail(err, MU_EINVAL,
			       "Invalid address \"%s\": expected HOST:PORT, :PORT or unix:PATH, with a port "
			       "from 1 to 65535",
			       address);
	int bracket = address[0] == '[' && colon[-1] == ']';
	(void)snprintf(host, sizeof host, "%.*s", (int)(colon - address) - 2 * bracket, address + bracket);
	return add_tcp(listeners, address, host, colon + 1, err);
}
