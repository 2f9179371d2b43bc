/* cli/client/x11_display.c: see x11_display.h. */
#include "cli/client/x11_display.h"
#include "log/os/spawn.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

enum { CONNECT_MSEC = 5000, DISPLAY_MAX = 65535 - X11_FIRST_PORT };

/* X(7), DISPLAY NAMES: [HOST]:NUMBER[.SCREEN]. */
static int parse_name(const char *name, struct mu_arena *arena, const char **ret_address, struct mu_err *err)
{
	const char *colon = strrchr(name, ':');
	size_t digits = colon ? strspn(colon + 1, "0123456789") : 0;
	unsigned long number = digits ? strtoul(colon + 1, NULL, 10) : 0;

	if (!digits || number > DISPLAY_MAX || (colon[1 + digits] && colon[1 + digits] != '.'))
		return mu_fail(err, MU_ESYNTAX,
			       "Error parsing DISPLAY environment variable. Cannot use X11 forwarding.\n"
			       "DISPLAY is \"%.80s\", but must be [HOST]:NUMBER[.SCREEN]",
			       name);
	const char *host = mu_arena_printf(arena, "%.*s", (int)(colon - name), name);

	if (*host && strcmp(host, "unix") != 0) {
		bool bare_ipv6 = *host != '[' && strchr(host, ':');

		*ret_address = mu_arena_printf(arena, bare_ipv6 ? "tcp://[%s]:%lu" : "tcp://%s:%lu", host,
					       X11_FIRST_PORT + number);
		return 0;
	}
	const char *path = mu_arena_printf(arena, "/tmp/.X11-unix/X%lu", number);

	if (access(path, F_OK))
		return mu_fail(err, MU_ESYNTAX, "Cannot stat() local X11 socket `%s`", path);
	*ret_address = mu_arena_printf(arena, "ipc://%s", path);
	return 0;
}

/* A line of `xauth list` is: display, protocol, key in hexadecimal. */
static bool parse_cookie(const char *line, uint8_t ret[X11_COOKIE_BYTES])
{
	const char *key = strstr(line, " " X11_AUTH_NAME " ");

	if (!key)
		return false;
	key += sizeof X11_AUTH_NAME;
	key += strspn(key, " ");
	if (strspn(key, "0123456789abcdef") != (size_t)2 * X11_COOKIE_BYTES)
		return false;
	for (size_t i = 0; i < X11_COOKIE_BYTES; i++)
		ret[i] = (uint8_t)strtoul((char[]){key[2 * i], key[2 * i + 1], 0}, NULL, 16);
	return true;
}

static int read_cookie(const char *name, uint8_t ret[X11_COOKIE_BYTES], struct mu_err *err)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf output = {0};
	/* -i reads the file even if it cannot be locked, as on a full home directory. */
	char *argv[] = {"xauth", "-i", "list", (char *)name, NULL};
	struct spawn s = {.argv = argv, .fd = {[1] = SPAWN_OUTPUT, SPAWN_NULL}};
	int status, error = -spawn_run(&s, &output, &status);
	bool found = false;

	if (error && error != ECHILD)
		return mu_fail(err, MU_ESYNTAX,
			       "--x11 needs xauth, which cannot be run: %s; install it on this host",
			       strerror(error));
	for (char *rest = (char *)output.data; rest && !found;)
		found = parse_cookie(strsep(&rest, "\n"), ret);
	if (!found)
		return mu_fail(err, MU_ESYNTAX,
			       "x11_get_xauth: Could not retrieve magic cookie. Cannot use X11 forwarding.\n"
			       "xauth lists no " X11_AUTH_NAME
			       " for %.80s; log in again with ssh -X, or set XAUTHORITY",
			       name);
	return 0;
}

int x11_display_find(struct mu_arena *arena, struct x11_display *ret, struct mu_err *err)
{
	const char *name = getenv("DISPLAY");

	if (!name || !*name)
		return mu_fail(err, MU_ESYNTAX, "No DISPLAY variable set, cannot setup x11 forwarding.");
	int code = parse_name(name, arena, &ret->address, err);

	return code ? code : read_cookie(name, ret->cookie, err);
}

int x11_display_connect(void *display, const uint8_t start[X11_SETUP_KEPT])
{
	const struct x11_display *d = display;
	uint8_t setup[X11_SETUP_BYTES];
	int fd = -1;

	if (stream_connect(d->address, CONNECT_MSEC, &fd, NULL))
		return -1;
	x11_setup_make(start, d->cookie, setup);
	if (stream_write_all(fd, setup, sizeof setup, NULL) == 0)
		return fd;
	close(fd);
	return -1;
}
