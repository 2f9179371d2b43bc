/* cli/tunnel/replicas.c: see replicas.h. */
#include "cli/tunnel/replicas.h"

#include <fcntl.h>
#include <pthread.h>
#include <stdlib.h>
#include <sys/wait.h>
#include <unistd.h>

#include "cli/client/ask.h"
#include "cli/client/message.h"
#include "cli/history/services.h"
#include "cli/tunnel/step.h"
#include "proto/value/service.h"

struct worker {
	struct tunnel_step step;
	int queue; /* -1 once the replica has left the list */
};

static void take_connection(struct worker *w)
{
	int fd;

	if (read(w->queue, &fd, sizeof fd) == sizeof fd) {
		tunnel_link_open(w->step.link, fd, fd, (struct mu_view){(const uint8_t *)"", 0});
		return;
	}
	close(w->queue);
	w->queue = -1;
}

static void *serve(void *arg)
{
	struct worker *w = arg;

	while (w->queue >= 0 || tunnel_link_count(w->step.link)) {
		struct pollfd queue = {tunnel_link_is_full(w->step.link) ? -1 : w->queue, POLLIN, 0};

		if (!tunnel_step_run_once(&w->step, &queue, 1))
			break;
		if (queue.revents && !tunnel_link_is_full(w->step.link))
			take_connection(w);
	}
	for (int fd; w->queue >= 0 && read(w->queue, &fd, sizeof fd) == sizeof fd;)
		close(fd);
	if (w->queue >= 0)
		close(w->queue);
	tunnel_step_done(&w->step);
	free(w);
	return NULL;
}

static int open_tunnel(struct cli *c, const Mu__JobRow *replica, struct replica_tunnel *ret,
		       struct mu_err *err)
{
	struct cli_job job = {.job = replica->id};
	struct tunnel_step step;
	pthread_t thread;
	int queue[2] = {-1, -1};

	if (cli_job_ask(c, &job, 0, 0, err) ||
	    tunnel_step_start(c, &job, replica->replica->node, "replica", replica->replica->port, &step, err))
		return err->code;
	struct worker *w = pipe2(queue, O_CLOEXEC | O_NONBLOCK) ? NULL : malloc(sizeof *w);

	if (w)
		*w = (struct worker){step, queue[0]};
	if (!w || pthread_create(&thread, NULL, serve, w)) {
		close(queue[0]);
		close(queue[1]);
		tunnel_step_done(&step);
		free(w);
		return mu_fail(err, MU_EIO,
			       "no file descriptor or thread is left for replica %u; raise ulimit -n or -u",
			       replica->id);
	}
	(void)pthread_detach(thread);
	*ret = (struct replica_tunnel){replica->id, replica->replica->port, queue[1]};
	return 0;
}

static size_t tunnel_count(const struct replica_tunnels *t)
{
	return t->tunnels.len / sizeof(struct replica_tunnel);
}

static struct replica_tunnel *tunnel_at(const struct replica_tunnels *t, size_t index)
{
	return (struct replica_tunnel *)(void *)t->tunnels.data + index;
}

static void close_tunnel(struct replica_tunnels *t, size_t index)
{
	pthread_mutex_lock(&t->lock);
	close(tunnel_at(t, index)->queue);
	*tunnel_at(t, index) = *tunnel_at(t, tunnel_count(t) - 1);
	t->tunnels.len -= sizeof(struct replica_tunnel);
	pthread_mutex_unlock(&t->lock);
}

static bool leads_to(const struct replica_tunnel *tunnel, const Mu__JobRow *replica)
{
	return mu_replica_is_ready(replica) && replica->id == tunnel->job &&
	       replica->replica->port == tunnel->port;
}

/* False also if its thread has ended. */
static bool is_wanted(const struct replica_tunnel *tunnel, const struct cli_service *service)
{
	for (size_t i = 0; i < service->replica_count; i++)
		if (leads_to(tunnel, service->replica[i]))
			return poll(&(struct pollfd){tunnel->queue, 0, 0}, 1, 0) == 0;
	return false;
}

static void follow_replica(struct replica_tunnels *t, struct cli *c, const Mu__JobRow *replica)
{
	struct replica_tunnel tunnel = {0};
	struct mu_err err = {0};

	for (size_t i = 0; i < tunnel_count(t); i++)
		if (leads_to(tunnel_at(t, i), replica))
			return;
	if (open_tunnel(c, replica, &tunnel, &err)) {
		cli_warning(t->cli, "%s", err.text);
		return;
	}
	pthread_mutex_lock(&t->lock);
	mu_buf_add(&t->tunnels, &tunnel, sizeof tunnel);
	pthread_mutex_unlock(&t->lock);
}

int replica_tunnels_update(struct replica_tunnels *t, struct mu_err *err)
{
	struct cli c = cli_child(t->cli, t->cli->name, t->cli->command);
	struct cli_service service = {0};

	c.conf = t->cli->conf;
	c.conf_result = t->cli->conf_result;
	int code = cli_service_fetch(&c, t->service, &service, err);

	for (size_t i = tunnel_count(t); !code && i > 0; i--)
		if (!is_wanted(tunnel_at(t, i - 1), &service))
			close_tunnel(t, i - 1);
	for (size_t i = 0; i < service.replica_count; i++)
		if (mu_replica_is_ready(service.replica[i]))
			follow_replica(t, &c, service.replica[i]);
	cli_done(&c);
	while (waitpid(-1, NULL, WNOHANG) > 0)
		;
	return code == MU_EJOBID ? code : 0;
}

uint32_t replica_tunnels_port(struct replica_tunnels *t)
{
	pthread_mutex_lock(&t->lock);
	uint32_t port = tunnel_count(t) ? tunnel_at(t, 0)->port : 0;

	pthread_mutex_unlock(&t->lock);
	return port;
}

void replica_tunnels_pass(struct replica_tunnels *t, int fd)
{
	bool is_passed = false;

	pthread_mutex_lock(&t->lock);
	for (size_t tries = 0; tries < tunnel_count(t) && !is_passed; tries++)
		is_passed =
		    write(tunnel_at(t, t->turn++ % tunnel_count(t))->queue, &fd, sizeof fd) == sizeof fd;
	pthread_mutex_unlock(&t->lock);
	if (!is_passed)
		close(fd);
}

void replica_tunnels_done(struct replica_tunnels *t)
{
	while (tunnel_count(t))
		close_tunnel(t, 0);
	mu_buf_free(&t->tunnels);
}
