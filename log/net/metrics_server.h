/* log/net/metrics_server.h: serves metrics and health checks over HTTP, with libmicrohttpd on one thread of its own.
 *
 *   GET /metrics, GET /   the page
 *   GET /livez, /readyz, /readyz/replica
 *                         200 and "ok", or 503 and the reason
 *
 * There is no authentication. Connections, their memory and their idle time are bounded, and building pages takes at
 * most a tenth of the thread's time. */
#ifndef LOG_NET_METRICS_SERVER_H
#define LOG_NET_METRICS_SERVER_H

#include "proto/base/buf.h"
#include "proto/base/err.h"

enum {
	METRICS_CONNECTIONS = 64, /* further ones wait in the listener's queue */
	METRICS_REQUEST_BYTES = 16 * 1024,
	METRICS_IDLE_SEC = 2,
	METRICS_FRESH_MSEC = 200 /* a page is reused for at least so long */
};

enum metrics_check {
	METRICS_ALIVE,	/* /livez */
	METRICS_READY,	/* /readyz: there is no fault at all */
	METRICS_REPLICA /* /readyz/replica: this replica counts towards the quorum, whatever the nodes do */
};

/* The functions run on the server's thread. */
struct metrics_source {
	void (*fill)(void *arg, struct mu_buf *out);
	/* NULL if the check passes; else the reason, as static text. */
	const char *(*trouble)(void *arg, enum metrics_check check);
	void *arg;
};

struct metrics_server;
/* ADDRESS is the path of a Unix socket (mode 0660) or HOST:PORT; an empty host or "*" is every address. 0, MU_EINVAL,
 * MU_EEXIST or MU_EIO. */
int metrics_open(const char *address, const struct metrics_source *source, struct metrics_server **ret,
		 struct mu_err *err);
/* The source is not called afterwards. Accepts and returns NULL. */
struct metrics_server *metrics_close(struct metrics_server *m);

#endif
