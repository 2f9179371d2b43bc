/* cli/tunnel/node_end.c: muster tunnel-end, which runs in the job as its user. See commands.h. */
#include <errno.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#include "cli/client/ask.h"
#include "cli/client/conf.h"
#include "cli/client/door.h"
#include "cli/client/message.h"
#include "cli/step/srun.h"
#include "cli/tunnel/commands.h"
#include "cli/tunnel/job_ports.h"
#include "cli/tunnel/link.h"
#include "cli/tunnel/session.h"
#include "cli/tunnel/sshd.h"
#include "cli/tunnel/tcp_table.h"
#include "cli/tunnel/tmux_dir.h"
#include "log/os/files.h"
#include "proto/schema/pb.h"
#include "proto/value/states.h"

enum { LOOK_MSEC = 1000, REPEAT_PAUSE_MSEC = 10000 };

struct node_end {
	struct cli *cli;
	const char *node;
	char *sshd; /* NULL: connections go to the port */
	uint16_t port;
	bool finds_port; /* PORT is only where the server was first seen */
	bool told_lower_port;
	uint16_t found_port;
	int64_t found_msec, reported_msec;
};

/* Says nothing if the job has fewer than LEAST ports. */
static void say_ports(const struct node_end *end, size_t least)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf list = {0};
	struct job_ports ports = job_ports_find();

	job_ports_print(&ports, &list);
	if (ports.count >= least)
		cli_say(end->cli, "the job listens on %s; choose with muster forward JOB PORT",
			(char *)list.data);
}

/* A browser opens many connections at once, and one search serves them all. */
static uint16_t find_port(struct node_end *end)
{
	if (end->found_port && cli_mono_msec() - end->found_msec < LOOK_MSEC)
		return end->found_port;
	struct job_ports ports = job_ports_find();

	end->found_port = job_ports_choose(&ports, end->port);
	end->found_msec = cli_mono_msec();
	if (ports.port[0] < end->found_port && !end->told_lower_port) {
		say_ports(end, 2);
		end->told_lower_port = true;
	}
	return end->found_port;
}

static int connect_server(struct node_end *end, struct mu_err *err)
{
	uint16_t port = end->finds_port ? find_port(end) : end->port;

	if (port)
		return tcp_connect_own_server(port, err);
	mu_fail(err, MU_ECONNECT, "the job no longer listens on port %u; start your server, or wait for it",
		end->port);
	return -1;
}

/* False if the command leaves first. */
static bool await_port(struct node_end *end)
{
	for (bool told = false;; told = true) {
		struct job_ports ports = job_ports_find();
		uint16_t port = job_ports_choose(&ports, end->port);

		if (port) {
			if (!end->port) {
				end->port = port;
				say_ports(end, 2);
			}
			return dprintf(STDOUT_FILENO, TUNNEL_PORT_PREFIX "%u\n", port) > 0;
		}
		if (!told)
			cli_say(end->cli, "waiting for the job's server to listen on %s", end->node);
		if (poll(&(struct pollfd){STDIN_FILENO, POLLIN, 0}, 1, LOOK_MSEC) > 0)
			return false;
	}
}

static int open_connection(void *arg, struct mu_view request)
{
	struct node_end *end = arg;
	struct mu_err err = {0};
	int fd =
	    end->sshd ? sshd_start(end->sshd, request, &end->cli->arena, &err) : connect_server(end, &err);

	if (fd < 0 && (!end->reported_msec || cli_mono_msec() - end->reported_msec >= REPEAT_PAUSE_MSEC)) {
		cli_error(end->cli, "%s: %s", end->node, err.text);
		if (!end->sshd)
			say_ports(end, 1);
		end->reported_msec = cli_mono_msec();
	}
	return fd;
}

static int serve_link(struct node_end *end)
{
	sigaction(SIGPIPE, &(struct sigaction){.sa_handler = SIG_IGN}, NULL);
	if (files_write_fd(STDOUT_FILENO, TUNNEL_GREETING, strlen(TUNNEL_GREETING)))
		return 1;
	struct tunnel_link *link = tunnel_link_new(STDIN_FILENO, STDOUT_FILENO, open_connection, end);

	while (tunnel_link_run_once(link, NULL, 0))
		;
	tunnel_link_free(link);
	return 0;
}

/* The end of the step would kill what a session has left running, such as tmux or an editor's server. So this process
 * adopts them, and waits for them. */
static int serve_ssh(struct node_end *end)
{
	int64_t seen_msec = cli_mono_msec() + 2 * (int64_t)LOOK_MSEC;
	struct mu_err err = {0};

	end->sshd = sshd_find(&end->cli->arena);
	if (!end->sshd) {
		cli_error(
		    end->cli,
		    "%s has no sshd in /usr/sbin or in the job's PATH; OpenSSH's server must be installed "
		    "there, but need not run",
		    end->node);
		return 1;
	}
	if (!sshd_can_open_terminals())
		cli_warning(end->cli,
			    "sessions on %s get no terminal; its /dev/pts needs the usual mount option gid=5",
			    end->node);
	if (tmux_dir_select(&err))
		cli_warning(end->cli, "%s: %s; set TMUX_TMPDIR yourself, or tmux may join another job",
			    end->node, err.text);
	(void)prctl(PR_SET_CHILD_SUBREAPER, 1);
	sigaction(SIGCHLD, &(struct sigaction){.sa_handler = SIG_IGN}, NULL);
	int code = serve_link(end);

	while (wait(NULL) >= 0 || errno == EINTR)
		;
	sigaction(SIGCHLD, &(struct sigaction){.sa_handler = SIG_DFL}, NULL);
	/* Even the shortest connection lasts until hold_job has seen its step. */
	int64_t left_msec = seen_msec - cli_mono_msec();

	if (left_msec > 0)
		(void)poll(NULL, 0, (int)left_msec);
	return code;
}

/* Without an answer, the job counts as used. */
static bool node_has_steps(struct cli *c, const struct cli_job *job, const struct cli_door *door)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf body = {0};
	Mu__UsageAsk ask = MU__USAGE_ASK__INIT;
	Mu__UsageReply *reply = NULL;
	struct mu_err err = {0};

	ask.has_job = true;
	ask.job = job->job;
	mu_pb_pack(&ask.base, &body);
	bool found = cli_door_look(c, job, door, (struct mu_view){body.data, body.len}, &reply, &err);

	for (size_t i = 0; !found && i < reply->n_step; i++) {
		const Mu__StepRow *step = reply->step[i]->step;

		found = step && step->state == JOB_RUNNING && step->step != MU_STEP_BATCH &&
			step->step != MU_STEP_EXTERN;
	}
	return found;
}

/* This node's agent knows the steps on all nodes, except those on other nodes that have outlived their srun. */
static bool has_steps(const struct node_end *end, uint32_t job_id, bool asks_all_nodes)
{
	struct cli c = cli_child(end->cli, end->cli->name, end->cli->command);
	struct cli_job job = {.job = job_id, .first = {.node = end->node}};
	struct mu_err err = {0};

	c.conf = end->cli->conf;
	c.conf_result = end->cli->conf_result;
	bool found = cli_job_door(&c, &job, &err) || node_has_steps(&c, &job, &job.first) ||
		     (asks_all_nodes && cli_job_fetch(&c, &job, &err));

	for (size_t i = 1; !found && asks_all_nodes && i < job.row->n_alloc; i++) {
		struct cli_door door = {.node = job.row->alloc[i]->node};

		found = cli_door_find(&c, &door, &err) || node_has_steps(&c, &job, &door);
	}
	cli_done(&c);
	return found;
}

/* Looks are counted instead of time, so that a suspension does not use up IDLE_SEC. */
static int hold_job(struct node_end *end, int64_t idle_sec)
{
	const char *text = getenv("SLURM_JOB_ID");
	struct mu_err err = {0};
	int64_t job;

	if (mu_number_parse("SLURM_JOB_ID", text ? text : "", 1, UINT32_MAX, &job, &err) ||
	    cli_conf_load(end->cli, &err)) {
		cli_error(end->cli, "%s", err.text);
		return 1;
	}
	if (idle_sec < 0)
		return pause();
	for (int64_t idle_msec = 0; idle_msec < idle_sec * 1000;) {
		bool is_last_look = idle_msec + LOOK_MSEC >= idle_sec * 1000;

		(void)poll(NULL, 0, LOOK_MSEC);
		idle_msec = has_steps(end, (uint32_t)job, is_last_look) ? 0 : idle_msec + LOOK_MSEC;
	}
	return 0;
}

int muster_tunnel_end(struct cli *c, size_t count, char **words)
{
	struct node_end end = {.cli = c, .node = getenv("SLURMD_NODENAME")};
	int64_t number = 0;
	bool is_valid =
	    end.node && count == 2 && mu_number_parse("", words[1], -1, INT32_MAX, &number, NULL) == 0;

	if (count == 2 && strcmp(words[0], "session") == 0)
		return session_run(c, words[1]);
	if (is_valid && strcmp(words[0], "ssh") == 0) {
		if (number > STDERR_FILENO)
			session_read_step_variables((int)number, &c->arena);
		return serve_ssh(&end);
	}
	if (is_valid && strcmp(words[0], "hold") == 0)
		return hold_job(&end, number);
	end.finds_port = is_valid && strcmp(words[0], "find") == 0;
	bool is_for_replica = is_valid && strcmp(words[0], "replica") == 0;
	sigset_t all;

	sigfillset(&all);
	if (is_for_replica) /* The signal that ends a replica leaves it time to finish its answers. */
		sigprocmask(SIG_BLOCK, &all, NULL);
	if (end.finds_port || is_for_replica || (is_valid && strcmp(words[0], "forward") == 0)) {
		end.port = (uint16_t)number;
		if (end.finds_port && !await_port(&end))
			return 0;
		(void)srun_raise_file_limit();
		return serve_link(&end);
	}
	cli_error(c, "tunnel-end is started in a job by muster ssh-proxy and muster forward");
	return 1;
}
