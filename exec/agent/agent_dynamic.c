/* exec/agent/agent_dynamic.c: see agent_dynamic.h. */
#include "exec/agent/agent_dynamic.h"

#include <netdb.h>
#include <stdio.h>
#include <string.h>
#include <strings.h>
#include <sys/socket.h>
#include <unistd.h>

#include "log/client/node_line.h"
#include "log/os/diag.h"
#include "log/os/offload.h"
#include "proto/config/node_topology.h"
#include "proto/schema/pb.h"
#include "proto/value/states.h"

enum { REQUEST_MSEC = 3000, LOOKUP_MSEC = 100 };

static bool lacks_address, awaits_lookup;

/* Connecting a datagram socket only selects a route; nothing is sent. */
static bool source_address(const Mu__ControllerConf *to, char ret[NI_MAXHOST])
{
	struct addrinfo hints = {.ai_socktype = SOCK_DGRAM}, *list = NULL;
	bool found = false;

	if (getaddrinfo(to->addr && to->addr[0] ? to->addr : to->name, "6817", &hints, &list))
		return false;
	for (const struct addrinfo *at = list; at && !found; at = at->ai_next) {
		struct sockaddr_storage own;
		socklen_t len = sizeof own;
		int fd = socket(at->ai_family, SOCK_DGRAM | SOCK_CLOEXEC, 0);

		found = fd >= 0 && !connect(fd, at->ai_addr, at->ai_addrlen) &&
			!getsockname(fd, (struct sockaddr *)&own, &len) &&
			!getnameinfo((struct sockaddr *)&own, len, ret, NI_MAXHOST, NULL, 0, NI_NUMERICHOST);
		if (fd >= 0)
			close(fd);
	}
	freeaddrinfo(list);
	return found;
}

/* The address from which this host reaches the controllers, since a dynamic node is often not in DNS. Loopback
 * is the last choice: it is what a controller's own name resolves to on its host. It can be offloaded. */
static int look_up_address(const char *host, const void *config, struct mu_buf *out, struct mu_err *err)
{
	const Mu__Config *c = config;
	char address[NI_MAXHOST];

	for (size_t i = 0; i < c->n_controller; i++) {
		if (!source_address(c->controller[i], address))
			continue;
		mu_buf_reset(out);
		mu_buf_str(out, address);
		if (strncmp(address, "127.", 4) != 0 && strcmp(address, "::1") != 0)
			break;
	}
	return out->len ? 0 : MU_ENOENT;
}

/* HOST stands in until a controller's name resolves. */
static char *own_address(struct agent *a, const char *host)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf address = {0};

	lacks_address = look_up_address(host, a->config, &address, NULL) != 0;
	return mu_arena_strdup(&a->conf_arena, lacks_address ? host : (char *)address.data);
}

void agent_dynamic_find_address(struct agent *a)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf address = {0};
	struct offload call = {.work = look_up_address,
			       .name = a->node,
			       .data = a->config,
			       .wait_msec = LOOKUP_MSEC,
			       .shares_descriptors = true};

	if (!lacks_address)
		return;
	int rc = offload_call(&call, &address, NULL);

	awaits_lookup = rc == MU_EBUSY;
	if (rc)
		return;
	/* Another thread may be reading the present definition. */
	Mu__NodeConf *node = mu_arena_dup(&a->conf_arena, a->conf, sizeof *node);

	node->addr = mu_arena_strdup(&a->conf_arena, (char *)address.data);
	a->conf = node;
	(void)snprintf(a->address, sizeof a->address, "%s", node->addr);
	lacks_address = false;
	a->register_wanted = true;
	diag_info("the address of node %s is %s", a->node, node->addr);
}

bool agent_dynamic_awaits_address(const struct agent *a)
{
	return awaits_lookup && !a->registered;
}

/* As slurmd -C prints it. */
static int read_hardware(Mu__NodeConf *ret, struct mu_err *err)
{
	static struct exe_inventory have;
	int rc;

	mu__node_conf__init(ret);
	rc = exe_inventory_take(ret, false, "/tmp", NULL, &have, err);
	if (rc)
		return rc;
	ret->has_cpus = ret->has_sockets = ret->has_cores_per_socket = ret->has_threads_per_core = true;
	ret->has_real_memory_mib = true;
	ret->cpus = have.cpus;
	ret->sockets = have.sockets;
	ret->cores_per_socket = have.cores_per_socket;
	ret->threads_per_core = have.threads_per_core;
	ret->real_memory_mib = have.real_memory_mib;
	exe_inventory_free(&have);
	return 0;
}

/* ---- slurmd -Z ---- */

static bool has_key(const char *words, const char *key)
{
	for (const char *at = words; (at = strcasestr(at, key)); at++)
		if ((at == words || at[-1] == ' ' || at[-1] == '\t') && at[strlen(key)] == '=')
			return true;
	return false;
}

static int define_normal(struct agent *a, const char *name, const char *host, struct mu_err *err)
{
	const char *words = a->dynamic_conf ? a->dynamic_conf : "";
	Mu__NodeConf have;
	Mu__Config *parsed;

	if (has_key(words, "NodeName"))
		return mu_fail(err, MU_EINVAL, "--conf cannot set NodeName; use -N");
	if (read_hardware(&have, err) ||
	    node_line_parse(mu_arena_printf(&a->conf_arena, "NodeName=%s %s", name, words), a->config,
			    a->conf_path, &a->conf_arena, &parsed, err)) {
		(void)mu_wrap(err, "--conf");
		return MU_EINVAL;
	}
	Mu__NodeConf *node = parsed->node[0];

	if (parsed->n_node > 1)
		return mu_fail(err, MU_EINVAL, "-N %s must be the name of one node", name);
	/* slurmd(8): any CPU parameter replaces all that were detected. */
	if (!node->has_cpus) {
		node->has_cpus = node->has_sockets = node->has_cores_per_socket = node->has_threads_per_core =
		    true;
		node->cpus = have.cpus;
		node->sockets = have.sockets / (node->boards ? node->boards : 1);
		node->cores_per_socket = have.cores_per_socket;
		node->threads_per_core = have.threads_per_core;
	}
	/* Without RealMemory the node has what it reports, which varies a little from boot to boot. */
	if (!has_key(words, "NodeHostName"))
		node->hostname = mu_arena_strdup(&a->conf_arena, host);
	if (!has_key(words, "NodeAddr"))
		node->addr = own_address(a, node->hostname);
	a->conf = node;
	return 0;
}

static void check_topology(const char *text)
{
	MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};
	struct mu_node_place *places = NULL;
	size_t count = mu_node_places(text, &arena, &places);

	if (strlen(text) > MU_NODE_TOPOLOGY_BYTES_MAX)
		diag_fatal("--conf: Topology is longer than %d bytes", MU_NODE_TOPOLOGY_BYTES_MAX);
	for (size_t i = 0; i < count; i++)
		if (!*places[i].topology || !*places[i].unit)
			diag_fatal(
			    "--conf: Topology is \"%s\", but must be TOPOLOGY:UNIT, as in default:block1",
			    text);
}

void agent_dynamic_read_topology(struct agent *a)
{
	static const char KEY[] = "Topology=";
	static struct mu_arena arena;
	bool is_dynamic = a->dynamic == AGENT_DYNAMIC_NORMAL;

	for (char *rest = a->dynamic_conf ? mu_arena_strdup(&arena, a->dynamic_conf) : NULL; rest;) {
		char *word = strsep(&rest, " \t");

		if (strncasecmp(word, KEY, strlen(KEY)) == 0) {
			char *value = word + strlen(KEY) + strspn(word + strlen(KEY), "\"");

			value[strcspn(value, "\"")] = '\0';
			a->topology = *value ? value : NULL;
		} else if (*word && !is_dynamic) {
			diag_fatal("--conf needs -Z, except for Topology=");
		}
	}
	/* With -Z, the controllers judge the text. */
	if (a->topology && !is_dynamic)
		check_topology(a->topology);
}

/* ---- nodes that the controllers define ---- */

static int ask(struct agent *a, struct client *client, const Mu__Request *request, Mu__Reply **ret,
	       struct mu_err *err)
{
	int rc = client_request(client, request, REQUEST_MSEC, &a->conf_arena, ret, err);

	return rc ? rc : mu_reply_error(*ret, err);
}

static int fetch_node(struct agent *a, struct client *client, const char *name, Mu__NodeRow **ret,
		      struct mu_err *err)
{
	Mu__Request request = MU__REQUEST__INIT;
	Mu__Query query = MU__QUERY__INIT;
	Mu__Reply *reply = NULL;

	query.has_what = true;
	query.what = MU__WHAT__WHAT_NODES;
	query.node = (char **)&name;
	query.n_node = 1;
	request.ask_case = MU__REQUEST__ASK_QUERY;
	request.query = &query;
	int rc = ask(a, client, &request, &reply, err);

	if (rc)
		return rc;
	const ProtobufCBinaryData *row = reply->rows && reply->rows->n_row ? reply->rows->row : NULL;

	*ret =
	    row ? (Mu__NodeRow *)mu_pb_unpack(&mu__node_row__descriptor, row->data, row->len, &a->conf_arena)
		: NULL;
	return *ret && (*ret)->conf ? 0 : mu_fail(err, MU_ENODENAME, "the cluster has no node %s", name);
}

/* The host where the node was defined may have had no gres.conf, so this host's has the last word. */
static void join_local_gres(struct agent *a, Mu__NodeConf *node)
{
	const char *line = mu_arena_printf(&a->conf_arena, "NodeName=%s", node->name);
	Mu__Config *parsed;

	for (size_t i = 0; i < node->n_gres; i++) {
		const Mu__GresConf *g = node->gres[i];

		if (g->n_file || node->gpu_detect)
			return;
		line =
		    mu_arena_printf(&a->conf_arena, "%s%s%s%s%s:%llu", line, i ? "," : " Gres=", g->name,
				    g->type ? ":" : "", g->type ? g->type : "", (unsigned long long)g->count);
	}
	if (node_line_parse(line, a->config, a->conf_path, &a->conf_arena, &parsed, NULL))
		return;
	node->gres = parsed->node[0]->gres;
	node->n_gres = parsed->node[0]->n_gres;
	node->gpu_detect = parsed->node[0]->gpu_detect;
}

static int ask_future(struct agent *a, struct client *client, const char *host, const char **ret_name,
		      struct mu_err *err)
{
	Mu__Request request = MU__REQUEST__INIT;
	Mu__EnrollAsk enroll = MU__ENROLL_ASK__INIT;
	Mu__NodeConf have;
	Mu__Reply *reply = NULL;
	int rc = read_hardware(&have, err);

	have.hostname = (char *)host;
	have.feature = (char **)&a->future_feature;
	have.n_feature = a->future_feature != NULL;
	enroll.future = &have;
	request.ask_case = MU__REQUEST__ASK_ENROLL;
	request.enroll = &enroll;
	rc = rc ? rc : ask(a, client, &request, &reply, err);
	if (rc)
		return rc;
	*ret_name = reply->text;
	return reply->text ? 0 : mu_fail(err, MU_EPROTO, "the controller named no node");
}

int agent_dynamic_define(struct agent *a, const char *host, struct client *client, struct mu_err *err)
{
	const char *name = a->node[0] ? a->node : host;
	Mu__NodeRow *row = NULL;

	if (a->dynamic == AGENT_DYNAMIC_NORMAL && a->conf && a->dynamic_conf)
		diag_info("%s defines node %s, so --conf is ignored, except for Topology=", a->conf_path,
			  name);
	if (a->dynamic == AGENT_DYNAMIC_NORMAL)
		return a->conf ? 0 : define_normal(a, name, host, err);
	int rc = a->dynamic == AGENT_DYNAMIC_FUTURE ? ask_future(a, client, name, &name, err) : 0;

	rc = rc ? rc : fetch_node(a, client, name, &row, err);
	if (rc)
		return rc == MU_EINVAL || rc == MU_EIO ? MU_ENODENAME : rc;
	join_local_gres(a, row->conf);
	if (a->dynamic == AGENT_DYNAMIC_FUTURE || !row->conf->addr || strcmp(row->conf->addr, row->name) == 0)
		row->conf->addr = own_address(a, host);
	a->conf = row->conf;
	return 0;
}
