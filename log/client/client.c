/* log/client/client.c: see client.h. */
#include "log/client/client.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/random.h>
#include <unistd.h>

#include "log/auth/auth_discover.h"
#include "log/client/discover.h"
#include "log/os/clock.h"
#include "log/previous/sealed.h"
#include "proto/config/conf.h"
#include "proto/schema/pb.h"
#include "proto/schema/reply.h"
#include "proto/schema/request.h"
#include "proto/schema/version.h"

enum { SERVERS_MAX = 16, DEFAULT_PORT = 6817, RETRY_MSEC = 100, LOCAL_MSEC = 2000 };

static const char *tcp_address(struct mu_arena *arena, const char *host, unsigned port)
{
	return mu_arena_printf(arena, strchr(host, ':') ? "tcp://[%s]:%u" : "tcp://%s:%u", host, port);
}

void client_open_config(struct client *client, const Mu__Config *config)
{
	MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};
	const char *run_dir = mu_conf_MusterRunDir(config);
	const char *local[SERVERS_MAX], *remote[SERVERS_MAX];
	size_t locals = 0, remotes = 0;

	for (size_t i = 0; i < config->n_controller && i < SERVERS_MAX; i++) {
		const Mu__ControllerConf *controller = config->controller[i];

		local[locals] =
		    mu_arena_printf(&arena, "ipc://%s/musterd.%s.sock", run_dir, controller->name);
		if (access(local[locals] + strlen("ipc://"), F_OK) == 0)
			locals++;
		remote[remotes++] = tcp_address(&arena, controller->addr, controller->port);
	}
	client->local = locals ? wire_client_new(local, locals) : NULL;
	client->remote = wire_client_new(remote, remotes);
	client->servers = remotes;
	client->slurm_user = mu_conf_SlurmUser(config);
}

/* Returns NULL if SERVER, which is modified, is not HOST[:PORT]. */
static const char *parse_server(struct mu_arena *arena, char *server)
{
	bool bracketed = server[0] == '[';
	char *host = server + bracketed, *end = host + strcspn(host, bracketed ? "]" : ": \t[]");
	char *rest = end + (bracketed && *end);
	unsigned long port = DEFAULT_PORT;

	if (end == host || (bracketed && !*end))
		return NULL;
	if (rest[0] == ':' && rest[1] >= '0' && rest[1] <= '9')
		port = strtoul(rest + 1, &rest, 10);
	if (*rest || port < 1 || port > UINT16_MAX)
		return NULL;
	*end = '\0';
	return tcp_address(arena, host, (unsigned)port);
}

int client_open_servers(struct client *client, const char *servers, struct mu_err *err)
{
	MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};
	const char *address[SERVERS_MAX];
	char *rest = mu_arena_strdup(&arena, servers);
	size_t count = 0;

	while (rest) {
		const char *one = parse_server(&arena, strsep(&rest, ","));

		if (!one || count == SERVERS_MAX)
			return mu_fail(
			    err, MU_EINVAL,
			    "invalid configuration server \"%.200s\": expected up to %d of HOST[:PORT], "
			    "separated by commas, with an IPv6 address in brackets",
			    servers, SERVERS_MAX);
		address[count++] = one;
	}
	client->remote = wire_client_new(address, count);
	client->servers = count;
	return 0;
}

void client_close(struct client *client)
{
	client->local = wire_client_free(client->local);
	client->remote = wire_client_free(client->remote);
}

struct question {
	const struct client_route *route;
	struct mu_view body, reply;
	struct mu_buf *received;
	struct mu_arena *arena;
};

static int ask_on_link(void *arg, struct dialog_link *link, struct mu_err *err)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf request = {0};
	struct question *q = arg;
	const struct client_route *route = q->route;
	const struct tls_channel *channel = link->transport == DIALOG_TLS ? &link->channel : NULL;

	mu_buf_reset(q->received);
	if (link->transport != DIALOG_UNIX && !(route->keys && route->keys->has_public))
		return mu_fail(err, MU_EAUTH, "a request over the network needs the cluster's public key");
	if (link->transport == DIALOG_PLAIN)
		return previous_exchange(link, route->keys, &route->sender, q->body, q->received, q->arena,
					 &q->reply, err);
	int rc = channel ? auth_discover_check_server(link, route->keys->cluster_public, err) : 0;

	if (!rc)
		rc = auth_request_pack(&route->sender, channel, q->body, &request, err);
	if (!rc)
		rc = link->exchange(link, (struct mu_view){request.data, request.len}, DIALOG_MAY_ACT,
				    q->received, err);
	return rc ? rc
		  : auth_reply_unpack((struct mu_view){q->received->data, q->received->len}, &q->reply, err);
}

int client_exchange_bytes(const struct client_route *route, struct mu_view body, struct mu_buf *received,
			  struct mu_arena *arena, struct mu_view *ret_reply, struct mu_err *err)
{
	struct question q = {.route = route, .body = body, .received = received, .arena = arena};
	struct dialog dialog = {.run = ask_on_link, .arg = &q};

	if (route->keys && route->keys->has_node)
		dialog.secret = route->keys->node_secret;
	int rc = route->send ? route->send(route->arg, &dialog, route->timeout_msec, err)
			     : wire_request(route->wire, &dialog, route->timeout_msec, err);

	if (!rc)
		*ret_reply = q.reply;
	return rc;
}

int client_exchange(const struct client_route *route, struct mu_view body, struct mu_arena *arena,
		    Mu__Reply **ret_reply, struct mu_err *err)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf received = {0};
	int rc = client_exchange_bytes(route, body, &received, arena, &body, err);

	if (rc)
		return rc;
	*ret_reply = (Mu__Reply *)mu_pb_unpack(&mu__reply__descriptor, body.data, body.len, arena);
	return *ret_reply ? 0 : mu_fail(err, MU_EPROTO, "the controller's reply is malformed");
}

int client_request_socket(const char *path, const Mu__Request *request, unsigned timeout_msec,
			  struct mu_arena *arena, Mu__Reply **ret_reply, struct mu_err *err)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf body = {0};
	const char *address = mu_arena_printf(arena, "ipc://%s", path);
	struct client_route route = {.wire = wire_client_new(&address, 1), .timeout_msec = timeout_msec};

	mu_request_pack(request, &body);
	int rc = client_exchange(&route, (struct mu_view){body.data, body.len}, arena, ret_reply, err);

	wire_client_free(route.wire);
	return rc ? rc : mu_reply_error(*ret_reply, err);
}

struct exchange {
	struct client *client;
	struct mu_view body;
	struct mu_arena *arena;
	Mu__Reply *reply;
	int64_t deadline_usec;
};

static int exchange_once(struct exchange *x, bool local, unsigned timeout_msec, struct mu_err *err)
{
	struct client *client = x->client;
	struct wire_client *wire = local ? client->local : client->remote;
	struct client_route route = {
	    .keys = &client->keys, .sender.node = client->node, .wire = wire, .timeout_msec = timeout_msec};
	int rc = 0;

	if (!local && !client->keys.has_public) {
		rc =
		    client_discover(wire, client->slurm_user, timeout_msec, client->keys.cluster_public, err);
		client->keys.has_public = rc == 0;
	}
	if (!rc)
		rc = client_exchange(&route, x->body, x->arena, &x->reply, err);
	while (!rc && x->reply->code == MU_ENOTREADY && x->reply->has_work_left &&
	       (route.timeout_msec = (unsigned)clock_left_msec(x->deadline_usec)))
		rc = client_exchange(&route, x->body, x->arena, &x->reply, err);
	if (rc == MU_EAUTH ||
	    rc == MU_EBUSY) /* During a key rotation, another controller may have our key. */
		wire_client_rotate(wire);
	if (rc)
		return rc;
	if (x->reply->code != MU_ENOTREADY && x->reply->code != MU_ENOTLEADER)
		return 0;
	wire_client_rotate(wire);
	(void)mu_reply_error(x->reply, err);
	return MU_ENOTREADY;
}

void client_name_wait(int64_t msec, struct mu_err *err)
{
	(void)mu_wrap(err, "no controller answered within %u.%u s", (unsigned)(msec / 1000),
		      (unsigned)(msec % 1000 / 100));
}

int client_request(struct client *client, const Mu__Request *request, unsigned timeout_msec,
		   struct mu_arena *arena, Mu__Reply **ret_reply, struct mu_err *err)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf body = {0};
	int64_t deadline = clock_mono_usec() + (int64_t)timeout_msec * 1000;
	Mu__RequestId id = MU__REQUEST_ID__INIT;
	Mu__Request sent = *request;
	uint8_t nonce[16];

	if (getrandom(nonce, sizeof nonce, 0) != (ssize_t)sizeof nonce)
		return mu_fail(err, MU_EIO, "cannot generate a request ID: %s", strerror(errno));
	id.has_birth_usec = id.has_nonce = true;
	id.birth_usec = clock_wall_usec();
	id.nonce = (ProtobufCBinaryData){sizeof nonce, nonce};
	sent.id = &id;
	sent.client = "muster " MU_VERSION;
	mu_request_pack(&sent, &body);

	struct exchange x = {
	    .client = client, .body = {body.data, body.len}, .arena = arena, .deadline_usec = deadline};
	int rc = client->local && !client->node ? exchange_once(&x, true, LOCAL_MSEC, err) : MU_ECONNECT;

	if (client_is_unreachable(rc))
		rc = exchange_once(&x, false, timeout_msec, err);
	for (size_t i = 1; i < client->servers && (rc == MU_EAUTH || rc == MU_EBUSY); i++)
		rc = exchange_once(&x, false, (unsigned)clock_left_msec(deadline) + 1, err);
	while (rc == MU_ENOTREADY && clock_left_msec(deadline) > 2 * RETRY_MSEC) {
		clock_sleep_msec(RETRY_MSEC);
		rc = exchange_once(&x, false, (unsigned)clock_left_msec(deadline) + 1, err);
	}
	if (!rc)
		*ret_reply = x.reply;
	if (rc == MU_ECONNECT || rc == MU_ETIMEOUT)
		client_name_wait(clock_mono_usec() / 1000 - (deadline / 1000 - timeout_msec), err);
	return rc == MU_ENOTREADY ? MU_ECONNECT : rc;
}

bool client_is_unreachable(int code)
{
	return code == MU_ECONNECT || code == MU_ETIMEOUT || code == MU_ENOTREADY || code == MU_ENOTLEADER ||
	       code == MU_EUNKNOWN || code == MU_ENOQUORUM;
}
