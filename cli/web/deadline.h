/* cli/web/deadline.h: closes connections whose client has not presented a request in time.
 *
 * libmicrohttpd's own time-out counts only silence, so a byte now and then would keep a connection forever. A deadline
 * runs until the request is authenticated or complete. All functions are thread-safe. */
#ifndef CLI_WEB_DEADLINE_H
#define CLI_WEB_DEADLINE_H

enum {
	WEB_HEADERS_SEC = 10,
	WEB_HEADERS_WHEN_FULL_SEC = 2 /* while no further connection would be accepted */
};

struct web_deadline;

/* Starts the deadline of a new connection. FD must stay open until web_deadline_free. */
struct web_deadline *web_deadline_new(int fd);
void web_deadline_free(struct web_deadline *deadline);

void web_deadline_stop(struct web_deadline *deadline);
/* For the next request, before which the client may be idle for IDLE_SEC. */
void web_deadline_restart(struct web_deadline *deadline, unsigned idle_sec);

/* Shuts down the sockets that are overdue. Call it a few times a second. */
void web_deadline_enforce(unsigned connections_max);

#endif
