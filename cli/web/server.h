/* cli/web/server.h: HTTP, on libmicrohttpd with a thread for each connection. */
#ifndef CLI_WEB_SERVER_H
#define CLI_WEB_SERVER_H

#include "cli/web/listener.h"

enum { WEB_BODY_MAX = 8 << 20, WEB_IDLE_SEC = 30, WEB_HEADERS_MAX = 32 << 10 };

struct web_server_options {
	unsigned connections;		/* of each listener; a remote address gets a quarter */
	const char *tls_cert, *tls_key; /* PEM text, borrowed; NULL: no TLS. Unix sockets never use it */
	const char *sign_on_header;	/* in which a proxy passes the token, borrowed; or NULL */
};

/* Serves all listeners and takes their sockets. 0 or MU_EIO; call web_server_stop in either case. */
int web_server_start(const struct web_listeners *listeners, const struct web_server_options *options,
		     struct mu_err *err);

/* Closes the connections and waits for the requests in progress. */
void web_server_stop(void);

#endif
