/* log/net/metrics_server.h: serves metrics and health checks over HTTP, with libmicrohttpd on one thread of its own.
 *
 *   GET /metrics, GET /   the page
 *   GET /livez, /readyz, /readyz/replica
 *                         200 and "ok", or 503 and the reason
 *   GET /metrics/...      what the source's route says
 *
 * Only a route can ask for authentication. Connections, their memory and their idle time are bounded, and building a page
 * takes at most a tenth of the thread's time. */
#ifndef LOG_NET_METRICS_SERVER_H
#define LOG_NET_METRICS_SERVER_H

#include "proto/base/buf.h"
#include "proto/base/err.h"

enum {
	METRICS_CONNECTIONS = 64, /* further ones wait in the listener's queue */
	METRICS_REQUEST_BYTES = 16 * 1024,
	METRICS_IDLE_SEC = 2,
	METRICS_PAGES = 5,	 /* that a route can name */
	METRICS_FRESH_MSEC = 200 /* a page is reused for at least so long */
};

enum metrics_check {
	METRICS_ALIVE,	/* /livez */
	METRICS_READY,	/* /readyz: there is no fault at all */
	METRICS_REPLICA /* /readyz/replica: this replica counts towards the quorum, whatever the nodes do */
};

enum metrics_status {
	METRICS_SEND_PAGE = 0,
	METRICS_OK = 200,
	METRICS_SEE_OTHER = 303,
	METRICS_UNAUTHORIZED = 401,
	METRICS_FORBIDDEN = 403,
	METRICS_NOT_FOUND = 404,
	METRICS_UNAVAILABLE = 503
};

struct metrics_reply {
	enum metrics_status status;
	unsigned page;	    /* with METRICS_SEND_PAGE */
	struct mu_buf text; /* with any other status; a URL with METRICS_SEE_OTHER */
};

/* The functions run on the server's thread. */
struct metrics_source {
	void (*fill)(void *arg, struct mu_buf *out);
	/* NULL if the check passes; else the reason, as static text. */
	const char *(*trouble)(void *arg, enum metrics_check check);
	void *arg;
	/* Optional. Fills in the zeroed REPLY for a path below /metrics/, or for every path if FILL is NULL. TOKEN may be NULL. */
	void (*route)(void *arg, const char *path, const char *token, struct metrics_reply *reply);
	int (*fill_page)(void *arg, unsigned page, struct mu_buf *out, struct mu_err *err);
};

struct metrics_server;
/* ADDRESS is the path of a Unix socket (mode 0660) or HOST:PORT; an empty host or "*" is every address. With NULL, it
 * does not listen. 0, MU_EINVAL, MU_EEXIST or MU_EIO. */
int metrics_open(const char *address, const struct metrics_source *source, struct metrics_server **ret,
		 struct mu_err *err);
/* Serves FD, a TCP connection that another server has accepted, and closes it: at once if METRICS_CONNECTIONS are open.
 * Only for a server that does not listen. One thread at a time; does not block. */
void metrics_take_connection(struct metrics_server *m, int fd);
/* The source is not called afterwards. Accepts and returns NULL. */
struct metrics_server *metrics_close(struct metrics_server *m);

#endif
