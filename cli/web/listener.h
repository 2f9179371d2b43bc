/* cli/web/listener.h: listening sockets, from addresses as slurmrestd takes them. */
#ifndef CLI_WEB_LISTENER_H
#define CLI_WEB_LISTENER_H

#include <stdbool.h>

#include "proto/base/err.h"

enum { WEB_LISTENERS_MAX = 16 };

struct web_listener {
	int fd;
	const char *address; /* as given; borrowed */
	bool is_unix, is_loopback;
};

/* Zero-initialise. */
struct web_listeners {
	struct web_listener item[WEB_LISTENERS_MAX];
	unsigned count;
	bool has_tls;	 /* by the server or a proxy; without it, only loopback addresses are taken */
	bool only_check; /* no socket is opened */
};

/* Listens on ADDRESS: "HOST:PORT" (each address of HOST), "[IPV6]:PORT", ":PORT" (all interfaces) or "unix:PATH".
 * Every user may connect to a Unix socket, and one that nobody listens on is replaced. 0, MU_EINVAL, MU_EIO. */
int web_listeners_add(struct web_listeners *listeners, const char *address, struct mu_err *err);

#endif
