#include "log/net/metrics_server.h"

#include <assert.h>
#include <microhttpd.h>
#include <pthread.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <unistd.h>

#include "log/net/stream.h"
#include "log/os/clock.h"
#include "proto/base/alloc.h"

enum { MAIN_PAGE = METRICS_PAGES };

struct cached_page {
	struct MHD_Response *response; /* shared by all connections that send it */
	int64_t until_usec;
};

struct metrics_server {
	struct metrics_source source;
	struct MHD_Daemon *daemon;
	char *socket_path;
	struct cached_page pages[METRICS_PAGES + 1];
	_Atomic int taken; /* open connections of metrics_take_connection */
};

static struct MHD_Response *response_new(const struct mu_buf *body, const char *type)
{
	struct MHD_Response *response =
	    mu_allocated(MHD_create_response_from_buffer(body->len, body->data, MHD_RESPMEM_MUST_COPY));

	(void)MHD_add_response_header(response, MHD_HTTP_HEADER_CONTENT_TYPE, type);
	(void)MHD_add_response_header(response, MHD_HTTP_HEADER_CONNECTION, "close");
	(void)MHD_add_response_header(response, "X-Content-Type-Options", "nosniff");
	return response;
}

static enum MHD_Result send_text(struct MHD_Connection *connection, unsigned status, const char *text)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf body = {0};

	mu_buf_printf(&body, "%s\n", text);
	struct MHD_Response *response = response_new(&body, "text/plain; charset=utf-8");

	if (status == MHD_HTTP_SEE_OTHER)
		(void)MHD_add_response_header(response, MHD_HTTP_HEADER_LOCATION, text);
	if (status == MHD_HTTP_UNAUTHORIZED)
		(void)MHD_add_response_header(response, MHD_HTTP_HEADER_WWW_AUTHENTICATE, "Bearer");
	enum MHD_Result result = MHD_queue_response(connection, status, response);

	MHD_destroy_response(response);
	return result;
}

static enum MHD_Result send_page(struct metrics_server *m, struct MHD_Connection *connection, unsigned number)
{
	struct cached_page *page = &m->pages[number];
	int64_t began_usec = clock_mono_usec();

	if (!page->response || began_usec >= page->until_usec) {
		MU_CLEANUP(mu_buf_free) struct mu_buf body = {0};
		struct mu_err err = {0};

		if (number == MAIN_PAGE)
			m->source.fill(m->source.arg, &body);
		else if (m->source.fill_page(m->source.arg, number, &body, &err))
			return send_text(connection, MHD_HTTP_SERVICE_UNAVAILABLE, err.text);
		if (page->response)
			MHD_destroy_response(page->response);
		page->response = response_new(&body, "text/plain; version=0.0.4; charset=utf-8");
		page->until_usec =
		    began_usec + 10 * (clock_mono_usec() - began_usec) + METRICS_FRESH_MSEC * INT64_C(1000);
	}
	return MHD_queue_response(connection, MHD_HTTP_OK, page->response);
}

static const char *find_token(struct MHD_Connection *connection)
{
	static const char scheme[] = "Bearer ";
	const char *header =
	    MHD_lookup_connection_value(connection, MHD_HEADER_KIND, MHD_HTTP_HEADER_AUTHORIZATION);

	if (!header || strncasecmp(header, scheme, strlen(scheme)) != 0)
		return MHD_lookup_connection_value(connection, MHD_HEADER_KIND, "X-SLURM-USER-TOKEN");
	header += strlen(scheme);
	return header + strspn(header, " ");
}

static enum MHD_Result send_routed(struct metrics_server *m, struct MHD_Connection *connection,
				   const char *path)
{
	struct metrics_reply reply = {0};

	m->source.route(m->source.arg, path, find_token(connection), &reply);
	if (reply.status == METRICS_SEND_PAGE) {
		assert(reply.page < METRICS_PAGES);
		return send_page(m, connection, reply.page);
	}
	enum MHD_Result result = send_text(connection, reply.status, (const char *)reply.text.data);

	mu_buf_free(&reply.text);
	return result;
}

static enum MHD_Result
on_request(void *arg, struct MHD_Connection *connection, const char *path, const char *method,
	   const char *version, const char *upload,
	   size_t *upload_bytes, // NOLINT(readability-non-const-parameter): the library's type
	   void **context)
{
	struct metrics_server *m = arg;
	enum metrics_check check = METRICS_ALIVE;

	if (strcmp(method, MHD_HTTP_METHOD_GET) != 0 && strcmp(method, MHD_HTTP_METHOD_HEAD) != 0)
		return send_text(connection, MHD_HTTP_METHOD_NOT_ALLOWED, "Only GET and HEAD are allowed");
	if (m->source.route && (!m->source.fill || strncmp(path, "/metrics/", strlen("/metrics/")) == 0))
		return send_routed(m, connection, path);
	if (strcmp(path, "/metrics") == 0 || strcmp(path, "/") == 0)
		return send_page(m, connection, MAIN_PAGE);
	if (strcmp(path, "/readyz") == 0)
		check = METRICS_READY;
	else if (strcmp(path, "/readyz/replica") == 0)
		check = METRICS_REPLICA;
	else if (strcmp(path, "/livez") != 0)
		return send_text(connection, MHD_HTTP_NOT_FOUND,
				 "Not found; the paths are /metrics, /livez, /readyz and /readyz/replica");
	const char *trouble = m->source.trouble(m->source.arg, check);

	return send_text(connection, trouble ? MHD_HTTP_SERVICE_UNAVAILABLE : MHD_HTTP_OK,
			 trouble ? trouble : "ok");
}

static int listen_on(const char *address, int *ret_fd, struct mu_err *err)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf url = {0};
	int yes = 1;

	mu_buf_printf(&url, "%s%s",
		      *address == '/'	? "ipc://"
		      : *address == ':' ? "tcp://*"
					: "tcp://",
		      address);
	int code = stream_listen((const char *)url.data, 0660, ret_fd, err);

	if (code == 0)
		(void)ioctl(*ret_fd, FIONBIO, &yes);
	return code;
}

static void on_taken_connection(void *arg, struct MHD_Connection *connection, void **context,
				enum MHD_ConnectionNotificationCode event)
{
	struct metrics_server *m = arg;

	if (event == MHD_CONNECTION_NOTIFY_CLOSED)
		m->taken--;
}

/* The library's own limit leaves out the connections that its thread has not seen yet, so they are counted here. */
void metrics_take_connection(struct metrics_server *m, int fd)
{
	struct sockaddr_storage peer;
	socklen_t size = sizeof peer;

	if (m->taken >= METRICS_CONNECTIONS || getpeername(fd, (struct sockaddr *)&peer, &size))
		close(fd);
	else if (MHD_add_connection(m->daemon, fd, (struct sockaddr *)&peer, size) == MHD_YES)
		m->taken++;
}

static struct MHD_Daemon *start_daemon(struct metrics_server *m, int listener)
{
	unsigned flags = MHD_USE_POLL_INTERNAL_THREAD | MHD_USE_ITC;
	struct MHD_OptionItem limits[] = {{MHD_OPTION_CONNECTION_MEMORY_LIMIT, METRICS_REQUEST_BYTES, NULL},
					  {MHD_OPTION_CONNECTION_TIMEOUT, METRICS_IDLE_SEC, NULL},
					  {MHD_OPTION_END, 0, NULL}};

	if (listener < 0)
		return MHD_start_daemon(flags | MHD_USE_NO_LISTEN_SOCKET, 0, NULL, NULL, on_request, m,
					MHD_OPTION_ARRAY, limits, MHD_OPTION_NOTIFY_CONNECTION,
					on_taken_connection, m, MHD_OPTION_PER_IP_CONNECTION_LIMIT,
					(unsigned)METRICS_CONNECTIONS / 2, MHD_OPTION_END);
	return MHD_start_daemon(flags, 0, NULL, NULL, on_request, m, MHD_OPTION_ARRAY, limits,
				MHD_OPTION_LISTEN_SOCKET, listener, MHD_OPTION_CONNECTION_LIMIT,
				(unsigned)METRICS_CONNECTIONS, MHD_OPTION_END);
}

int metrics_open(const char *address, const struct metrics_source *source, struct metrics_server **ret,
		 struct mu_err *err)
{
	sigset_t all;
	sigset_t before;
	int fd = -1;
	int code = address ? listen_on(address, &fd, err) : 0;

	if (code)
		return code;
	struct metrics_server *m = mu_calloc(1, sizeof *m);

	m->source = *source;
	m->socket_path = address && *address == '/' ? strdup(address) : NULL;
	sigfillset(&all); /* The server's thread inherits the mask, and must not get the program's signals. */
	pthread_sigmask(SIG_SETMASK, &all, &before);
	m->daemon = start_daemon(m, fd);
	pthread_sigmask(SIG_SETMASK, &before, NULL);
	if (!m->daemon) {
		metrics_close(m);
		return mu_fail(err, MU_EIO, "cannot start an HTTP server");
	}
	*ret = m;
	return 0;
}

struct metrics_server *metrics_close(struct metrics_server *m)
{
	if (!m)
		return NULL;
	if (m->socket_path)
		unlink(
		    m->socket_path); /* While it still listens, so that it is not the socket of a successor. */
	if (m->daemon)
		MHD_stop_daemon(m->daemon);
	for (size_t i = 0; i <= MAIN_PAGE; i++)
		if (m->pages[i].response)
			MHD_destroy_response(m->pages[i].response);
	free(m->socket_path);
	free(m);
	return NULL;
}
