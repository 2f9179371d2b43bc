/* cli/web/server.c: see server.h. A request is routed, admitted and authenticated before its body is read. */
#include "cli/web/server.h"

#include <microhttpd.h>
#include <netinet/in.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <unistd.h>

#include "cli/client/ask.h"
#include "cli/web/body.h"
#include "cli/web/command.h"
#include "cli/web/admission.h"
#include "cli/web/deadline.h"
#include "cli/web/login.h"
#include "cli/web/long_reply.h"
#include "cli/web/memory.h"
#include "cli/web/reply.h"
#include "cli/web/routes.h"
#include "cli/web/static_files.h"
#include "cli/web/upstream.h"
#include "log/os/diag.h"

enum { STREAM_BLOCK = 32 << 10 };

/* Some clients insist on this type without a charset. */
static const char json_media_type[] = "application/json";
static const char content_policy[] =
    "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self' data:; font-src 'self'; "
    "base-uri 'none'; form-action 'none'; frame-ancestors 'none'; connect-src 'self'";

/* The HTTP side of a request. */
struct exchange {
	struct web_request *request;
	struct web_ticket ticket;
	const char *method, *path;
	const char *allowed; /* the methods of the path, if this one is not among them */
	struct web_file file;
	struct mu_buf events;  /* of a stream */
	struct mu_view unsent; /* of those, or of a part of a long reply */
	bool signed_on;	       /* the token is from the proxy */
	int64_t began_msec;
};

static struct MHD_Daemon *daemons[WEB_LISTENERS_MAX];
static unsigned daemon_count;
static const char *sign_on_header;

/* ---- admission ---- */

static const char *header(struct MHD_Connection *connection, const char *name)
{
	const char *value = MHD_lookup_connection_value(connection, MHD_HEADER_KIND, name);

	return value && *value ? value : NULL;
}

static struct web_deadline *deadline_of(struct MHD_Connection *connection)
{
	return MHD_get_connection_info(connection, MHD_CONNECTION_INFO_SOCKET_CONTEXT)->socket_context;
}

static const char *bearer_token(const char *value)
{
	return value && strncasecmp(value, "Bearer ", 7) == 0 ? value + 7 + strspn(value + 7, " ") : NULL;
}

/* Another site can make a browser send a header of its choice only after a CORS preflight, which is never granted. */
static bool is_from_page(struct MHD_Connection *connection)
{
	const char *site = header(connection, "Sec-Fetch-Site");

	return header(connection, "X-Muster-Page") && (!site || strcmp(site, "same-origin") == 0);
}

static const char *token_of(struct MHD_Connection *connection, bool *ret_signed_on)
{
	const char *token = header(connection, "X-SLURM-USER-TOKEN");
	const char *passed = sign_on_header ? header(connection, sign_on_header) : NULL;

	*ret_signed_on = passed != NULL;
	if (passed)
		return bearer_token(passed) ? bearer_token(passed) : passed;
	/* The page never sends Authorization. A proxy's is ignored, so that sign-on cannot work unprotected. */
	return token || is_from_page(connection) ? token : bearer_token(header(connection, "Authorization"));
}

static struct mu_view address_of(struct MHD_Connection *connection)
{
	const union MHD_ConnectionInfo *info =
	    MHD_get_connection_info(connection, MHD_CONNECTION_INFO_CLIENT_ADDRESS);
	const struct sockaddr *address = info ? info->client_addr : NULL;

	if (address && address->sa_family == AF_INET)
		return (struct mu_view){(const uint8_t *)&((const struct sockaddr_in *)address)->sin_addr, 4};
	if (address && address->sa_family == AF_INET6) /* a host usually has a whole /64 */
		return (struct mu_view){(const uint8_t *)&((const struct sockaddr_in6 *)address)->sin6_addr,
					8};
	return (struct mu_view){(const uint8_t *)"", 0};
}

static enum MHD_Result add_query_param(void *arg, enum MHD_ValueKind kind, const char *name,
				       const char *value)
{
	struct web_request *r = arg;

	if (r->query_count == WEB_PARAMS_MAX) {
		mu_fail(&r->err, MU_EINVAL, "The query has more than %d parameters", WEB_PARAMS_MAX);
		return MHD_NO;
	}
	if (*name) {
		r->query[r->query_count].name = mu_arena_strdup(&r->arena, name);
		r->query[r->query_count++].value = mu_arena_strdup(&r->arena, value ? value : "");
	}
	return MHD_YES;
}

static bool takes_body(const struct web_request *r)
{
	return r->route && (r->route->body_schema || (r->route->params && !(r->route->flags & WEB_PUBLIC)));
}

static int refuse_body(struct web_request *r)
{
	if (!takes_body(r))
		return mu_fail(&r->err, MU_EINVAL, "This route takes no request body");
	return mu_fail(&r->err, MU_ELIMIT, "The request body exceeds the limit of %d MiB",
		       WEB_BODY_MAX >> 20);
}

/* Clients send "{}" even where no body is taken. */
static size_t body_limit(const struct web_request *r)
{
	return takes_body(r) ? WEB_BODY_MAX : 1024;
}

static int authenticate(struct exchange *x, struct MHD_Connection *connection)
{
	struct web_request *r = x->request;
	const char *token = token_of(connection, &x->signed_on);
	const char *as_user = header(connection, "X-SLURM-USER-NAME");

	if (x->signed_on && !is_from_page(connection))
		return mu_fail(&r->err, MU_EPERM,
			       "A token in %s is accepted only from Muster's own page; "
			       "a program must add the header X-Muster-Page: 1",
			       sign_on_header);
	if (!token)
		return mu_fail(&r->err, MU_EAUTH,
			       "The request has no token; create one with scontrol token, and "
			       "send it in the header X-SLURM-USER-TOKEN");
	int code = web_limits_enter(r, token, as_user, address_of(connection), &x->ticket);
	if (!code)
		code = web_upstream_authenticate(r, token, as_user);
	if (code == MU_EAUTH)
		web_limits_count_failure(&x->ticket);
	return code ? code : web_limits_admit_user(r, &x->ticket);
}

static int admit(struct exchange *x, struct MHD_Connection *connection)
{
	struct web_request *r = x->request;
	const char *method = strcmp(x->method, "HEAD") == 0 ? "GET" : x->method;
	const char *length = header(connection, "Content-Length");

	x->allowed = web_routes_find(r, method, x->path);
	if (r->route && r->route->flags & WEB_CHANGE && strcmp(x->method, "HEAD") == 0)
		x->allowed = r->route->method;
	if (x->allowed) {
		r->status = 405;
		return mu_fail(&r->err, MU_EINVAL, "Method %.16s is not supported for %.200s; use %s",
			       x->method, x->path, x->allowed);
	}
	if (!r->route && (strcmp(method, "GET") != 0 || web_static_open(x->path, &x->file)))
		return mu_fail(&r->err, MU_ENOENT, "Unknown path %.200s; /openapi.json lists the routes",
			       x->path);
	if (length && strtoull(length, NULL, 10) > body_limit(r))
		return refuse_body(r);
	if (!r->route)
		return 0;
	if (!(r->route->flags & WEB_PUBLIC) && authenticate(x, connection))
		return r->err.code;
	if (length && web_memory_check(r, strtoull(length, NULL, 10)))
		return web_memory_refusal(r);
	r->last_event_id = mu_arena_strdup(&r->arena, header(connection, "Last-Event-ID"));
	(void)MHD_get_connection_values(connection, MHD_GET_ARGUMENT_KIND, add_query_param, r);
	return r->err.code ? r->err.code : web_request_check(r);
}

/* ---- replies ---- */

static enum MHD_Result queue(struct exchange *x, struct MHD_Connection *connection, unsigned status,
			     const char *type, struct MHD_Response *response)
{
	const struct web_request *r = x->request;
	const char *challenge = x->signed_on ? "Bearer error=\"invalid_token\"" : "Bearer";
	const char *const headers[][2] = {
	    {"Content-Type", type},
	    {"Cache-Control", r->route ? "no-store" : "no-cache"},
	    {"Content-Security-Policy",
	     mu_arena_printf(&x->request->arena, "%s%s", content_policy, web_login_origins())},
	    {"X-Content-Type-Options", "nosniff"},
	    {"Referrer-Policy", "no-referrer"},
	    {"WWW-Authenticate", status == 401 ? challenge : NULL},
	    {"Retry-After", status == 429 || status == 503 ? "1" : NULL},
	    {"Allow", x->allowed},
	    {"X-Accel-Buffering", r->stream_next ? "no" : NULL}, /* for nginx as a proxy */
	};

	if (!response)
		return MHD_NO;
	for (size_t i = 0; i < sizeof headers / sizeof *headers; i++)
		if (headers[i][1])
			(void)MHD_add_response_header(response, headers[i][0], headers[i][1]);
	diag(DIAG_VERBOSE, "%.16s %.200s by %s: %u in %lld ms%s%s", x->method, x->path,
	     r->user ? r->user : "-", status, (long long)(cli_mono_msec() - x->began_msec),
	     r->err.code ? ": " : "", r->err.code ? r->err.text : "");
	enum MHD_Result result = MHD_queue_response(connection, status, response);
	MHD_destroy_response(response);
	return result;
}

static ssize_t take_unsent(struct exchange *x, char *out, size_t capacity)
{
	size_t len = x->unsent.len < capacity ? x->unsent.len : capacity;

	memcpy(out, x->unsent.data, len);
	x->unsent = (struct mu_view){x->unsent.data + len, x->unsent.len - len};
	return (ssize_t)len;
}

/* Blocks, which is allowed with a thread for each connection. */
static ssize_t read_stream(void *arg, uint64_t offset, char *out, size_t capacity)
{
	struct exchange *x = arg;

	if (!x->unsent.len) {
		mu_buf_reset(&x->events);
		cli_caller_set(&x->request->caller);
		bool goes_on = x->request->stream_next(x->request, &x->events);
		cli_caller_set(NULL);
		if (!goes_on)
			return MHD_CONTENT_READER_END_OF_STREAM;
		x->unsent = (struct mu_view){x->events.data, x->events.len};
	}
	return take_unsent(x, out, capacity);
}

/* Blocks too. The status has been sent, so a failure can only show as a reply that is cut off. */
static ssize_t read_long_reply(void *arg, uint64_t offset, char *out, size_t capacity)
{
	struct exchange *x = arg;
	const struct web_request *r = x->request;

	if (!x->unsent.len)
		x->unsent = web_long_reply_next(x->request);
	if (x->unsent.len)
		return take_unsent(x, out, capacity);
	if (!r->err.code)
		return MHD_CONTENT_READER_END_OF_STREAM;
	diag_info("The reply to %.16s %.200s by %s is cut off: %s", x->method, x->path, r->user, r->err.text);
	return MHD_CONTENT_READER_END_WITH_ERROR;
}

static bool is_stream(const struct web_request *r)
{
	return !r->err.code && r->stream_next;
}

/* Unless the reply is a stream, this leaves it in r->out and its status in r->status. */
static void produce(struct web_request *r)
{
	cli_caller_set(&r->caller);
	if (!r->err.code && !web_body_to_query(r)) {
		int code = r->route->handle ? r->route->handle(r) : web_command_route(r);

		r->err.code = code;
		web_command_take_warnings(r);
	}
	(void)web_memory_refusal(r); /* A command may have reported it as something else. */
	if (!is_stream(r)) {
		r->status = web_reply_finish(r);
		web_upstream_release(r);
	}
	web_memory_settle(r);
	cli_caller_set(NULL);
}

static enum MHD_Result respond(struct exchange *x, struct MHD_Connection *connection)
{
	struct web_request *r = x->request;

	web_deadline_stop(deadline_of(connection));
	if (!r->err.code && !r->route) {
		struct MHD_Response *response = MHD_create_response_from_fd64(x->file.size, x->file.fd);

		if (response)
			x->file.fd = -1;
		return queue(x, connection, 200, x->file.type, response);
	}
	if (r->err.code || !(r->route->flags & WEB_LONG))
		produce(r);
	else if (web_long_reply_start(r, produce))
		return queue(x, connection, 200, json_media_type,
			     MHD_create_response_from_callback(MHD_SIZE_UNKNOWN, STREAM_BLOCK,
							       read_long_reply, x, NULL));
	if (is_stream(r))
		return queue(
		    x, connection, 200, "text/event-stream",
		    MHD_create_response_from_callback(MHD_SIZE_UNKNOWN, STREAM_BLOCK, read_stream, x, NULL));
	return queue(x, connection, r->status, json_media_type,
		     MHD_create_response_from_buffer(r->out.len, r->out.data, MHD_RESPMEM_PERSISTENT));
}

/* ---- libmicrohttpd's callbacks ---- */

/* Drops doubled leading slashes and a trailing one, which some clients send. */
static const char *normalize_path(struct mu_arena *arena, const char *url)
{
	while (url[0] == '/' && url[1] == '/')
		url++;
	size_t len = strlen(url);
	return mu_arena_printf(arena, "%.*s", (int)(len > 1 && url[len - 1] == '/' ? len - 1 : len), url);
}

static struct exchange *begin(struct MHD_Connection *connection, const char *url, const char *method)
{
	struct web_request *r = web_request_new();
	struct exchange *x = mu_arena_alloc(&r->arena, sizeof *x);

	*x = (struct exchange){.request = r, .file.fd = -1, .began_msec = cli_mono_msec()};
	x->method = mu_arena_strdup(&r->arena, method);
	x->path = normalize_path(&r->arena, url);
	cli_caller_set(&r->caller);
	(void)admit(x, connection);
	cli_caller_set(NULL);
	return x;
}

/* Called for the headers, for each piece of the body, and at its end. */
static enum MHD_Result on_request(void *arg, struct MHD_Connection *connection, const char *url,
				  const char *method, const char *version, const char *data, size_t *data_len,
				  void **context)
{
	struct exchange *x = *context;

	if (!x) {
		web_deadline_stop(deadline_of(connection));
		*context = x = begin(connection, url, method);
		if (!x->request->user) /* its body must not trickle in either */
			web_deadline_restart(deadline_of(connection), 0);
		/* An early reply leaves the body unread, and closes the connection. */
		bool has_body =
		    header(connection, "Content-Length") || header(connection, "Transfer-Encoding");
		return x->request->err.code && has_body ? respond(x, connection) : MHD_YES;
	}
	struct web_request *r = x->request;
	if (!*data_len)
		return respond(x, connection);
	/* In the middle of a chunked body no reply can be sent. */
	if (r->body.len + *data_len > body_limit(r) || web_memory_check(r, *data_len))
		return MHD_NO;
	mu_buf_add(&r->body, data, *data_len);
	*data_len = 0;
	return MHD_YES;
}

static void on_completed(void *arg, struct MHD_Connection *connection, void **context,
			 enum MHD_RequestTerminationCode reason)
{
	struct exchange *x = *context;

	if (!x)
		return;
	*context = NULL;
	web_deadline_restart(deadline_of(connection), WEB_IDLE_SEC);
	if (x->file.fd >= 0)
		close(x->file.fd);
	mu_buf_free(&x->events);
	web_long_reply_stop(x->request);
	web_upstream_release(x->request);
	web_limits_leave(&x->ticket);
	web_memory_release(x->request);
	web_request_free(x->request);
}

static void on_connection(void *arg, struct MHD_Connection *connection, void **context,
			  enum MHD_ConnectionNotificationCode event)
{
	if (event == MHD_CONNECTION_NOTIFY_STARTED)
		*context = web_deadline_new(
		    MHD_get_connection_info(connection, MHD_CONNECTION_INFO_CONNECTION_FD)->connect_fd);
	else
		web_deadline_free(*context);
}

static void on_log(void *arg, const char *format, va_list args) __attribute__((format(printf, 2, 0)));
static void on_log(void *arg, const char *format, va_list args)
{
	struct mu_err message;

	mu_vfail(&message, 0, format, args);
	diag(DIAG_VERBOSE, "%.*s", (int)strcspn(message.text, "\n"), message.text);
}

static struct MHD_Daemon *start_daemon(const struct web_listener *listener,
				       const struct web_server_options *options)
{
	bool tls = options->tls_cert && !listener->is_unix;
	/* All local clients, and those behind a local proxy, have one address. */
	unsigned per_address =
	    listener->is_unix || listener->is_loopback ? 0 : (options->connections + 3) / 4;
	struct MHD_OptionItem items[] = {
	    {MHD_OPTION_EXTERNAL_LOGGER, (intptr_t)on_log, NULL},
	    {MHD_OPTION_LISTEN_SOCKET, listener->fd, NULL},
	    {MHD_OPTION_NOTIFY_COMPLETED, (intptr_t)on_completed, NULL},
	    {MHD_OPTION_NOTIFY_CONNECTION, (intptr_t)on_connection, NULL},
	    {MHD_OPTION_CONNECTION_LIMIT, options->connections, NULL},
	    {MHD_OPTION_PER_IP_CONNECTION_LIMIT, per_address, NULL},
	    {MHD_OPTION_CONNECTION_TIMEOUT, WEB_IDLE_SEC, NULL},
	    /* The library keeps a second copy of the cookies. */
	    {MHD_OPTION_CONNECTION_MEMORY_LIMIT, (intptr_t)2 * WEB_HEADERS_MAX, NULL},
	    {MHD_OPTION_THREAD_STACK_SIZE, WEB_THREAD_STACK, NULL},
	    {tls ? MHD_OPTION_HTTPS_MEM_CERT : MHD_OPTION_END, 0, (void *)options->tls_cert},
	    {MHD_OPTION_HTTPS_MEM_KEY, 0, (void *)options->tls_key},
	    {MHD_OPTION_HTTPS_PRIORITIES, 0, (void *)"NORMAL:-VERS-ALL:+VERS-TLS1.3:+VERS-TLS1.2"},
	    {MHD_OPTION_END, 0, NULL},
	};
	unsigned flags = MHD_USE_POLL_INTERNAL_THREAD | MHD_USE_THREAD_PER_CONNECTION | MHD_USE_ITC |
			 MHD_USE_ERROR_LOG | (tls ? MHD_USE_TLS : 0);

	return MHD_start_daemon(flags, 0, NULL, NULL, on_request, NULL, MHD_OPTION_ARRAY, items,
				MHD_OPTION_END);
}

int web_server_start(const struct web_listeners *listeners, const struct web_server_options *options,
		     struct mu_err *err)
{
	sign_on_header = options->sign_on_header;
	for (unsigned i = 0; i < listeners->count; i++) {
		struct MHD_Daemon *daemon = start_daemon(&listeners->item[i], options);

		if (!daemon)
			return mu_fail(err, MU_EIO, "Cannot serve %s%s", listeners->item[i].address,
				       options->tls_cert
					   ? ": --tls-cert and --tls-key must be a certificate and its "
					     "unencrypted key, both in PEM format"
					   : "; run with -v for the reason");
		daemons[daemon_count++] = daemon;
	}
	return 0;
}

void web_server_stop(void)
{
	while (daemon_count)
		MHD_stop_daemon(daemons[--daemon_count]);
}
