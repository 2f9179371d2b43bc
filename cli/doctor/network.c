/* cli/doctor/network.c: see network.h. */
#include "cli/doctor/network.h"

#include <arpa/inet.h>
#include <errno.h>
#include <netdb.h>
#include <string.h>
#include <strings.h>
#include <unistd.h>

#include "cli/doctor/child.h"
#include "cli/doctor/cluster.h"
#include "cli/doctor/config.h"
#include "log/net/stream.h"
#include "proto/base/map.h"

enum { CONNECT_MSEC = 1500, LIMIT_MSEC = 4000 };

struct endpoint {
	const char *name, *address;
	unsigned port; /* 0: only resolve the address */
	bool is_peer_port;
	const struct doctor_role *role; /* NULL: it is another host */
};

enum stage { NOT_STARTED, RESOLVING, CONNECTING, FINISHED };

struct probe {
	enum stage stage;
	int resolve_error; /* of getaddrinfo */
	int connect_error; /* errno value */
	bool loopback;	   /* all its addresses are */
	bool local;	   /* one of its addresses belongs to this host */
	char number[INET6_ADDRSTRLEN];
};

bool doctor_is_loopback(const struct sockaddr *address)
{
	if (address->sa_family == AF_INET6)
		return IN6_IS_ADDR_LOOPBACK(&((const struct sockaddr_in6 *)address)->sin6_addr);
	return ntohl(((const struct sockaddr_in *)address)->sin_addr.s_addr) >> 24 == IN_LOOPBACKNET;
}

static bool is_local(const struct addrinfo *a)
{
	int fd = socket(a->ai_family, SOCK_DGRAM | SOCK_CLOEXEC, 0);

	if (fd < 0)
		return false;
	bool bound = bind(fd, a->ai_addr, a->ai_addrlen) == 0;
	close(fd);
	return bound;
}

static void probe_task(void *arg, size_t index, void *result)
{
	const struct endpoint *e = (const struct endpoint *)arg + index;
	struct addrinfo hints = {.ai_socktype = SOCK_STREAM}, *list;
	struct probe *p = result;
	char url[NI_MAXHOST + 32];
	int fd;

	p->stage = RESOLVING;
	p->resolve_error = getaddrinfo(e->address, NULL, &hints, &list);
	if (p->resolve_error) {
		p->stage = FINISHED;
		return;
	}
	(void)getnameinfo(list->ai_addr, list->ai_addrlen, p->number, sizeof p->number, NULL, 0,
			  NI_NUMERICHOST);
	p->loopback = true;
	for (const struct addrinfo *a = list; a; a = a->ai_next) {
		p->loopback = p->loopback && doctor_is_loopback(a->ai_addr);
		p->local = p->local || is_local(a);
	}
	freeaddrinfo(list);
	p->stage = CONNECTING;
	(void)snprintf(url, sizeof url, strchr(e->address, ':') ? "tcp://[%s]:%u" : "tcp://%s:%u", e->address,
		       e->port);
	if (e->port && stream_connect(url, CONNECT_MSEC, &fd, NULL))
		p->connect_error = errno ? errno : ETIMEDOUT;
	else if (e->port)
		close(fd);
	p->stage = FINISHED;
}

/* Loopback addresses that the file itself gives make a cluster on one host. */
static bool is_explicit_loopback(const char *address)
{
	struct in_addr number;

	return strcasecmp(address, "localhost") == 0 || strchr(address, ':') ||
	       inet_pton(AF_INET, address, &number) == 1;
}

/* This host's own name may resolve to a loopback address, as on Debian; another host's must not. */
static bool is_wrongly_loopback(const struct endpoint *e, const struct probe *p)
{
	return p->loopback && !e->role && !is_explicit_loopback(e->address);
}

static void check_own_address(struct doctor *d, const struct endpoint *e, const struct probe *p)
{
	if (!e->role || !e->role->by_host_name || p->local)
		return;
	report_warning(&d->report, CHECK_NAMES, "the address of %s is %s, which this host does not have",
		       e->name, p->number);
	report_fix(&d->report,
		   "unless that address is translated, correct DNS, /etc/hosts or the configuration");
}

static const char *firewall_remedy(struct doctor *d, const char *host, unsigned port)
{
	return mu_arena_printf(
	    d->arena, "check that %s is up, and open TCP port %u in the firewalls on the way", host, port);
}

/* ---- controllers ---- */

/* True if the name resolves to a plausible address. */
static bool check_controller_name(struct doctor *d, const struct endpoint *e, const struct probe *p)
{
	if (p->stage < CONNECTING || p->resolve_error) {
		report_fault(
		    &d->report, CHECK_NAMES, "controller %s: cannot resolve %s: %s", e->name, e->address,
		    p->resolve_error ? gai_strerror(p->resolve_error) : "the name server does not answer");
		report_fix(&d->report, "add %s to DNS or /etc/hosts, or write SlurmctldHost=%s(ADDRESS)",
			   e->address, e->name);
		return false;
	}
	if (is_wrongly_loopback(e, p)) {
		report_fault(&d->report, CHECK_NAMES, "controller %s: %s resolves to the loopback address %s",
			     e->name, e->address, p->number);
		report_fix(&d->report, "give %s its network address in this host's /etc/hosts", e->address);
		return false;
	}
	check_own_address(d, e, p);
	return true;
}

static bool check_controller_port(struct doctor *d, const struct endpoint *e, const struct probe *p)
{
	int error = p->stage == FINISHED ? p->connect_error : ETIMEDOUT;

	if (!error || (e->role && !e->role->running))
		return !error;
	report_fault(&d->report, CHECK_PORTS, "controller %s: cannot connect to %s port %u%s: %s", e->name,
		     p->number, e->port, e->is_peer_port ? " (replication)" : "", strerror(error));
	if (p->loopback && !e->role)
		report_fix(&d->report,
			   "start musterd; if it is on another host, give SlurmctldHost its address");
	else if (error == ECONNREFUSED)
		report_fix(&d->report,
			   "run muster doctor on %s: musterd is down, or a firewall rejects port %u", e->name,
			   e->port);
	else
		report_fix(&d->report, "%s", firewall_remedy(d, e->name, e->port));
	return false;
}

void doctor_check_controller_addresses(struct doctor *d)
{
	struct endpoint list[2 * CLI_CONTROLLERS_MAX];
	size_t count = d->controllers, reachable = 0;
	bool is_controller = doctor_find_role(d, d->host, false);

	for (size_t i = 0; i < d->controllers; i++) {
		list[i] = (struct endpoint){.name = d->controller[i].name,
					    .address = d->cli->conf.controller[i].addr,
					    .port = d->cli->conf.controller[i].port,
					    .role = doctor_find_role(d, d->controller[i].name, false)};
		is_controller = is_controller || list[i].role;
	}
	for (size_t i = 0; d->config && is_controller && i < d->controllers && i < d->config->n_controller;
	     i++) {
		list[count] = list[i];
		list[count].port = d->config->controller[i]->peer_port;
		list[count++].is_peer_port = true;
	}
	const struct probe *probe =
	    child_run_tasks(probe_task, list, count, sizeof *probe, LIMIT_MSEC, d->arena);
	for (size_t i = 0; i < d->controllers; i++) {
		size_t peer = d->controllers + i;

		d->controller[i].reachable = check_controller_name(d, &list[i], &probe[i]) &&
					     check_controller_port(d, &list[i], &probe[i]);
		reachable += d->controller[i].reachable;
		if (d->controller[i].reachable && peer < count)
			check_controller_port(d, &list[peer], &probe[peer]);
	}
	if (!d->config) {
		report_ok(&d->report, CHECK_NAMES, "the names of the controllers resolve");
		report_ok(&d->report, CHECK_PORTS, "connected to %zu of %zu controllers", reachable,
			  d->controllers);
	}
}

/* ---- nodes ---- */

enum outcome { GOOD, NOT_TRIED, UNRESOLVED, LOOPBACK, CLOSED, OUTCOMES };

/* The nodes that have one outcome. The first serves as the example. */
struct group {
	const char **name;
	size_t count, first;
};

static enum outcome classify(const struct endpoint *e, const struct probe *p)
{
	if (p->stage != FINISHED)
		return NOT_TRIED;
	if (p->resolve_error)
		return UNRESOLVED;
	if (is_wrongly_loopback(e, p))
		return LOOPBACK;
	return p->connect_error && (!e->role || e->role->running) ? CLOSED : GOOD;
}

/* Controllers never connect to nodes; only srun on such a host would. */
static bool is_only_controller(const struct doctor *d)
{
	for (size_t i = 0; i < d->roles; i++)
		if (d->role[i].node)
			return false;
	return d->roles > 0;
}

static void report_nodes(struct doctor *d, enum outcome outcome, const struct group *g,
			 const struct endpoint *e, const struct probe *p)
{
	const char *names = doctor_fold_names(d, g->name, g->count);

	if (outcome == NOT_TRIED) {
		report_skip(&d->report, p->stage == RESOLVING ? CHECK_NAMES : CHECK_PORTS,
			    "nodes that were not reached within %d s: %s", LIMIT_MSEC / 1000, names);
	} else if (outcome == UNRESOLVED) {
		report_fault(&d->report, CHECK_NAMES, "cannot resolve the address of %s (%s: %s)", names,
			     e->address, gai_strerror(p->resolve_error));
		report_fix(&d->report, "add the nodes to DNS or /etc/hosts, or set their NodeAddr");
	} else if (outcome == LOOPBACK) {
		report_fault(&d->report, CHECK_NAMES, "%s resolves to a loopback address (%s is %s)", names,
			     e->address, p->number);
		report_fix(&d->report, "give the nodes their network addresses in this host's /etc/hosts");
	} else if (outcome == CLOSED) {
		(is_only_controller(d) ? report_warning : report_fault)(
		    &d->report, CHECK_PORTS, "srun cannot reach %s from here (%s port %u: %s)", names,
		    p->number, e->port, strerror(p->connect_error));
		report_fix(&d->report, "%s", firewall_remedy(d, "the agent", e->port));
	}
}

/* Fills LIST with the nodes that exist now; returns their number. */
static size_t list_nodes(struct doctor *d, struct endpoint *list)
{
	struct mu_map rows = {0};
	size_t count = 0;

	for (size_t i = 0; i < d->nodes; i++)
		mu_map_put_str(&rows, d->node[i]->name, d->node[i]);
	for (size_t i = 0; i < d->config->n_node; i++) {
		const Mu__NodeConf *n = d->config->node[i];
		const Mu__NodeRow *row = mu_map_get_str(&rows, n->name);

		if (n->state && (strcasecmp(n->state, "FUTURE") == 0 || strcasecmp(n->state, "CLOUD") == 0))
			continue;
		list[count++] = (struct endpoint){.name = n->name,
						  .address = n->addr && *n->addr ? n->addr : n->name,
						  .port = row && doctor_node_responds(row) ? n->port : 0,
						  .role = doctor_find_role(d, n->name, true)};
	}
	mu_map_clear(&rows);
	return count;
}

void doctor_check_node_addresses(struct doctor *d)
{
	struct endpoint *list = mu_arena_alloc(d->arena, (d->config->n_node + 1) * sizeof *list);
	size_t count = list_nodes(d, list), connected = 0, resolved = 0, reachable = 0;
	const struct probe *probe =
	    child_run_tasks(probe_task, list, count, sizeof *probe, LIMIT_MSEC, d->arena);
	struct group group[OUTCOMES] = {0};

	for (size_t i = 0; i < count; i++) {
		enum outcome outcome = classify(&list[i], &probe[i]);
		struct group *g = &group[outcome];

		if (!g->count) {
			g->name = mu_arena_alloc(d->arena, count * sizeof *g->name);
			g->first = i;
		}
		g->name[g->count++] = list[i].name;
		if (outcome != GOOD && outcome != CLOSED)
			continue;
		check_own_address(d, &list[i], &probe[i]);
		resolved++;
		connected += list[i].port && !probe[i].connect_error;
	}
	for (enum outcome o = NOT_TRIED; o < OUTCOMES; o++)
		if (group[o].count)
			report_nodes(d, o, &group[o], &list[group[o].first], &probe[group[o].first]);
	for (size_t i = 0; i < d->controllers; i++)
		reachable += d->controller[i].reachable;
	report_ok(&d->report, CHECK_NAMES, "the names of %zu controller%s and %zu node%s resolve",
		  d->controllers, d->controllers == 1 ? "" : "s", resolved, resolved == 1 ? "" : "s");
	if (reachable)
		report_ok(&d->report, CHECK_PORTS, "connected to %zu of %zu controllers and %zu of %zu nodes",
			  reachable, d->controllers, connected, count);
	if (!d->has_nodes && count)
		report_skip(&d->report, CHECK_PORTS,
			    "the nodes' ports: no controller says which nodes are up");
}
