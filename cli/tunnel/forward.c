/* cli/tunnel/forward.c: muster forward, which makes a port in the user's job a port on this host's loopback. */
#include <errno.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <stdatomic.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include "cli/args/words.h"
#include "cli/client/active_config.h"
#include "cli/client/ask.h"
#include "cli/format/job_lookup.h"
#include "cli/client/message.h"
#include "cli/client/people.h"
#include "cli/tunnel/commands.h"
#include "cli/tunnel/job.h"
#include "cli/tunnel/replicas.h"
#include "cli/tunnel/step.h"
#include "cli/tunnel/tcp_table.h"
#include "proto/config/conf.h"

enum { LISTENERS = 2, PORT_TRIES = 200, FIRST_USER_PORT = 1024, WARNING_PAUSE_MSEC = 10000 };
enum { RETRY_SEC = 10, RETRIES_MAX = 60, UPDATE_MSEC = 1000 };

struct forward {
	struct cli *cli;
	struct cli_job job;
	const char *node;  /* NULL: the first */
	size_t node_index; /* its place among the job's nodes */
	bool finds_port, has_local_port;
	int64_t port, local_port; /* 0 until given or chosen */
	uint32_t *allowed;	  /* the users who may connect */
	size_t allowed_count;
	int listener[LISTENERS]; /* IPv4 and IPv6; -1: none */
	int64_t warned_msec;
	struct replica_tunnels tunnels; /* these two: for a service */
	atomic_bool has_ended;
};

static int parse_ports(struct forward *f, const char *text, struct mu_err *err)
{
	char *port = mu_arena_strdup(&f->cli->arena, text),
	     *local = strchr(port, ':') ? strsep(&port, ":") : NULL;

	f->has_local_port = local != NULL;
	f->finds_port = local && !*port;
	if ((!f->finds_port && mu_number_parse("port", port, 1, UINT16_MAX, &f->port, NULL)) ||
	    (local && mu_number_parse("port", local, 1, UINT16_MAX, &f->local_port, NULL)))
		return mu_fail(err, MU_EINVAL,
			       "\"%s\" is not PORT or LOCAL_PORT:[PORT], with numbers from 1 to 65535", text);
	return 0;
}

static int parse_users(struct forward *f, const char *list, struct mu_err *err)
{
	size_t count = 0;
	char **names = list ? cli_split(&f->cli->arena, list, &count) : NULL;

	f->allowed = mu_arena_alloc(&f->cli->arena, (count + 1) * sizeof *f->allowed);
	f->allowed[f->allowed_count++] = getuid();
	for (size_t i = 0; i < count; i++)
		if (cli_user_id(names[i], &f->allowed[f->allowed_count++], NULL))
			return mu_fail(err, MU_EUSER, "--allow: this host has no user \"%s\"", names[i]);
	return 0;
}

static int check_enabled(struct cli *c, struct mu_err *err)
{
	const Mu__ConfigRow *active = NULL;
	int code = muster_held_config(c, &active, err);

	if (code || !mu_conf_LaunchParameters_disable_port_forward(active->config))
		return code;
	return mu_fail(err, MU_EDISABLED,
		       "forward is turned off on this cluster by LaunchParameters=disable_port_forward");
}

/* Returns the socket, or a negated errno value. */
static int listen_at(const struct sockaddr *address, socklen_t len)
{
	int fd = socket(address->sa_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0), on = 1;

	if (fd < 0)
		return -errno;
	(void)setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &on, sizeof on);
	if (bind(fd, address, len) == 0 && listen(fd, SOMAXCONN) == 0)
		return fd;
	int cause = errno;

	close(fd);
	return -cause;
}

static void close_listeners(struct forward *f)
{
	for (size_t i = 0; i < LISTENERS; i++) {
		if (f->listener[i] >= 0)
			close(f->listener[i]);
		f->listener[i] = -1;
	}
}

/* Takes the port on both addresses of localhost, or another user's server could get the connections to one of them.
 * Returns 0 or an errno value. */
static int listen_on_port(struct forward *f, uint16_t port)
{
	struct sockaddr_in v4 = {
	    .sin_family = AF_INET, .sin_port = htons(port), .sin_addr = {htonl(INADDR_LOOPBACK)}};
	struct sockaddr_in6 v6 = {
	    .sin6_family = AF_INET6, .sin6_port = htons(port), .sin6_addr = in6addr_loopback};

	f->listener[0] = listen_at((struct sockaddr *)&v4, sizeof v4);
	if (f->listener[0] < 0)
		return -f->listener[0];
	f->listener[1] = listen_at((struct sockaddr *)&v6, sizeof v6);
	if (f->listener[1] != -EADDRINUSE)
		return 0;
	close_listeners(f);
	return EADDRINUSE;
}

/* Does nothing if they are open, or if no port is known yet. */
static int open_listeners(struct forward *f, struct mu_err *err)
{
	int64_t port = f->local_port ? f->local_port : f->port;

	if (!port || f->listener[0] >= 0)
		return 0;
	int cause = listen_on_port(f, (uint16_t)port);

	for (int i = 0; cause && !f->local_port && i < PORT_TRIES; i++) {
		port = port < FIRST_USER_PORT || port == UINT16_MAX ? FIRST_USER_PORT : port + 1;
		cause = listen_on_port(f, (uint16_t)port);
	}
	if (cause)
		return mu_fail(err, MU_EIO,
			       "cannot listen on localhost:%d: %s; choose a port with LOCAL_PORT:[PORT]",
			       (int)port, strerror(cause));
	f->local_port = port;
	return 0;
}

static bool may_connect(struct forward *f, int fd)
{
	uint32_t uid;

	if (!tcp_peer_uid(fd, &uid))
		return false;
	for (size_t i = 0; i < f->allowed_count; i++)
		if (f->allowed[i] == uid)
			return true;
	if (!f->warned_msec || cli_mono_msec() - f->warned_msec >= WARNING_PAUSE_MSEC) {
		cli_warning(f->cli, "refused a connection from user %s; --allow admits other users",
			    cli_user_name(&f->cli->arena, uid));
		f->warned_msec = cli_mono_msec();
	}
	return false;
}

/* Returns the connection, or -1. */
static int accept_client(struct forward *f, int listener)
{
	int fd = accept4(listener, NULL, NULL, SOCK_CLOEXEC), on = 1;

	if (fd < 0)
		return -1;
	if (!may_connect(f, fd)) {
		close(fd);
		return -1;
	}
	(void)setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &on, sizeof on);
	return fd;
}

static void serve(struct forward *f, struct tunnel_step *step)
{
	for (;;) {
		struct pollfd watched[LISTENERS];

		for (size_t i = 0; i < LISTENERS; i++)
			watched[i] =
			    (struct pollfd){tunnel_link_is_full(step->link) ? -1 : f->listener[i], POLLIN, 0};
		if (!tunnel_step_run_once(step, watched, LISTENERS))
			return;
		for (size_t i = 0; i < LISTENERS; i++) {
			bool takes_one = watched[i].revents && !tunnel_link_is_full(step->link);
			int fd = takes_one ? accept_client(f, f->listener[i]) : -1;

			if (fd >= 0)
				tunnel_link_open(step->link, fd, fd,
						 (struct mu_view){(const uint8_t *)"", 0});
		}
	}
}

/* Serves until the step ends. */
static int forward_to_run(struct forward *f, struct mu_err *err)
{
	struct tunnel_step step;
	int code = tunnel_step_start(f->cli, &f->job, f->node, f->finds_port ? "find" : "forward", f->port,
				     &step, err);

	if (code)
		return code;
	if (!f->port)
		f->port = step.found_port;
	code = open_listeners(f, err);
	if (!code) {
		printf("Forwarding localhost:%d to port %d of job %u on %s\n", (int)f->local_port,
		       f->finds_port ? step.found_port : (int)f->port, f->job.job, step.node);
		(void)fflush(stdout);
		serve(f, &step);
		cli_say(f->cli, "the connection to job %u has ended", f->job.job);
	}
	tunnel_step_done(&step);
	return code;
}

/* Waits up to WAIT_SEC, because a step can end before the controllers learn that its run has. */
static bool run_has_ended(struct forward *f, int wait_sec)
{
	uint32_t attempt = f->job.row->attempt;

	for (int sec = 0; sec < wait_sec; sec++) {
		(void)poll(NULL, 0, 1000);
		int code = cli_job_ask(f->cli, &f->job, 0, 0, &(struct mu_err){0});

		if (cli_job_is_gone(&f->job, code, NULL) || f->job.row->attempt != attempt)
			return true;
	}
	return false;
}

/* The first run gives --node its place among the job's nodes. Later runs have their server in that place. */
static void place_node(struct forward *f)
{
	const Mu__JobRow *job = f->job.row;

	if (f->node_index < job->n_alloc)
		f->node = job->alloc[f->node_index]->node;
	for (size_t i = 0; f->node && i < job->n_alloc; i++)
		if (strcmp(job->alloc[i]->node, f->node) == 0)
			f->node_index = i;
}

/* Returns when the job has ended or cannot be reached. Once a connection has worked, the retries last longer than
 * the controllers usually take to give up a dead node. */
static void follow_job(struct forward *f, struct mu_err *err)
{
	for (int retries = 0; tunnel_job_await(f->cli, &f->job, -1, err) == 0;) {
		place_node(f);
		int code = forward_to_run(f, err);

		if (code == MU_ENODENAME)
			return;
		if (!code)
			retries = RETRIES_MAX;
		if (!run_has_ended(f, retries ? RETRY_SEC : 1) && retries-- == 0)
			return;
		while (waitpid(-1, NULL, WNOHANG) > 0)
			;
	}
}

/* Passes on connections until the service has ended. While no replica is ready, they wait. */
static void *serve_replicas(void *arg)
{
	struct forward *f = arg;

	while (!f->has_ended) {
		struct pollfd watched[LISTENERS] = {{f->listener[0], POLLIN, 0}, {f->listener[1], POLLIN, 0}};

		(void)poll(watched, replica_tunnels_port(&f->tunnels) ? LISTENERS : 0, UPDATE_MSEC);
		for (size_t i = 0; i < LISTENERS && replica_tunnels_port(&f->tunnels); i++) {
			int fd = watched[i].revents ? accept_client(f, f->listener[i]) : -1;

			if (fd >= 0)
				replica_tunnels_pass(&f->tunnels, fd);
		}
	}
	return NULL;
}

/* Returns when the service has ended. */
static void follow_service(struct forward *f, struct mu_err *err)
{
	bool is_announced = false, told_wait = false;
	pthread_t thread;

	if (f->node || (f->port && f->has_local_port)) {
		mu_fail(err, MU_EINVAL,
			"each replica of service %u names its own node and port; give only a local port",
			f->job.job);
		return;
	}
	f->tunnels = (struct replica_tunnels){.cli = f->cli, .service = f->job.job};
	while (!replica_tunnels_update(&f->tunnels, err)) {
		bool is_ready = replica_tunnels_port(&f->tunnels) != 0;

		if (!is_ready && !told_wait)
			cli_say(f->cli, "waiting for a ready replica; muster why %u has the details",
				f->job.job);
		told_wait = !is_ready;
		if (is_ready && !is_announced) {
			f->port = replica_tunnels_port(&f->tunnels);
			if (open_listeners(f, err) ||
			    (pthread_create(&thread, NULL, serve_replicas, f) &&
			     mu_fail(err, MU_EIO, "cannot start a thread; raise ulimit -u")))
				break;
			printf("Forwarding localhost:%d to the ready replicas of service %u\n",
			       (int)f->local_port, f->job.job);
			(void)fflush(stdout);
			is_announced = true;
		}
		(void)poll(NULL, 0, UPDATE_MSEC);
	}
	f->has_ended = true;
	if (is_announced)
		(void)pthread_join(thread, NULL);
	replica_tunnels_done(&f->tunnels);
}

int muster_forward(struct cli *c, size_t count, char **words)
{
	struct forward f = {.cli = c, .node_index = SIZE_MAX, .finds_port = true, .listener = {-1, -1}};
	const char *users = NULL;
	const struct muster_word options[] = {{"node", MUSTER_VALUE, &f.node},
					      {"allow", MUSTER_VALUE, &users}};
	int left = muster_words(c, count, words, options, sizeof options / sizeof *options);
	struct mu_err err = {0};

	if (left < 1 || left > 2) {
		if (left >= 0)
			cli_error(
			    c, "usage: muster forward JOB [LOCAL_PORT:][PORT] [--node NODE] [--allow USERS]");
		return 1;
	}
	bool failed = (left == 2 && parse_ports(&f, words[1], &err)) || parse_users(&f, users, &err) ||
		      check_enabled(c, &err) || cli_job_lookup_active(c, words[0], &f.job.job, &err) ||
		      open_listeners(&f, &err) || cli_job_ask(c, &f.job, 0, 0, &err);

	if (!failed && f.job.row->service)
		follow_service(&f, &err);
	else if (!failed)
		follow_job(&f, &err);
	close_listeners(&f);
	cli_error(c, "%s", err.text);
	return 1;
}
