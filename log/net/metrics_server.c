#include "log/net/metrics_server.h"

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

struct metrics_server {
	struct metrics_source source;
	struct MHD_Daemon *daemon;
	char *socket_path;
	struct MHD_Response *page; /* shared by all connections that send it */
	int64_t page_until_usec;
};

static struct MHD_Response *response_new(const struct mu_buf *body, const char *type)
{
	struct MHD_Response *response =
	    MHD_create_response_from_buffer(body->len, body->data, MHD_RESPMEM_MUST_COPY);

	if (!response)
		abort();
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
	enum MHD_Result result = MHD_queue_response(connection, status, response);

	MHD_destroy_response(response);
	return result;
}

static enum MHD_Result send_page(struct metrics_server *m, struct MHD_Connection *connection)
{
	int64_t began_usec = clock_mono_usec();

	if (!m->page || began_usec >= m->page_until_usec) {
		MU_CLEANUP(mu_buf_free) struct mu_buf body = {0};

		m->source.fill(m->source.arg, &body);
		if (m->page)
			MHD_destroy_response(m->page);
		m->page = response_new(&body, "text/plain; version=0.0.4; charset=utf-8");
		m->page_until_usec =
		    began_usec + 10 * (clock_mono_usec() - began_usec) + METRICS_FRESH_MSEC * INT64_C(1000);
	}
	return MHD_queue_response(connection, MHD_HTTP_OK, m->page);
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
	if (strcmp(path, "/metrics") == 0 || strcmp(path, "/") == 0)
		return send_page(m, connection);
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

int metrics_open(const char *address, const struct metrics_source *source, struct metrics_server **ret,
		 struct mu_err *err)
{
	sigset_t all;
	sigset_t before;
	int fd;
	int code = listen_on(address, &fd, err);

	if (code)
		return code;
	struct metrics_server *m = calloc(1, sizeof *m);

	if (!m)
		abort();
	m->source = *source;
	m->socket_path = *address == '/' ? strdup(address) : NULL;
	sigfillset(&all); /* The server's thread inherits the mask, and must not get the program's signals. */
	pthread_sigmask(SIG_SETMASK, &all, &before);
	m->daemon = MHD_start_daemon(MHD_USE_POLL_INTERNAL_THREAD | MHD_USE_ITC, 0, NULL, NULL, on_request, m,
				     MHD_OPTION_LISTEN_SOCKET, fd, MHD_OPTION_CONNECTION_LIMIT,
				     (unsigned)METRICS_CONNECTIONS, MHD_OPTION_CONNECTION_MEMORY_LIMIT,
				     (size_t)METRICS_REQUEST_BYTES, MHD_OPTION_CONNECTION_TIMEOUT,
				     (unsigned)METRICS_IDLE_SEC, MHD_OPTION_END);
	pthread_sigmask(SIG_SETMASK, &before, NULL);
	if (!m->daemon) {
		metrics_close(m);
		return mu_fail(err, MU_EIO, "cannot start an HTTP server on %s", address);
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
	if (m->page)
		MHD_destroy_response(m->page);
	free(m->socket_path);
	free(m);
	return NULL;
}
