/* Starts the parts of a granted step, one on each of its nodes. Once a part runs, the step must not be requested
 * again, or its tasks would run twice. So a busy node is waited for here, without a limit. */
#include <fcntl.h>
#include <netinet/in.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include "cli/client/agent_wait.h"
#include "cli/client/ask.h"
#include "cli/client/message.h"
#include "cli/step/srun.h"
#include "proto/schema/pb.h"
#include "proto/value/states.h"

enum {
	PAUSE_MSEC = 100,
	/* For a node that has not heard of the job, which may be in its first health check. Counting tries leaves out
	 * pauses of srun and of the controllers. */
	UNKNOWN_JOB_TRIES = 90000 / PAUSE_MSEC,
	TRIES_PER_JOB_CHECK = 5,
	TAKEOVER_TRIES = 10000 / PAUSE_MSEC,
};

int srun_send_ask(struct srun *s, const Mu__StepAsk *ask, const struct cli_door *door, int *ret_fd,
		  struct stream_reader *ret_reader, Mu__StepGranted **ret, struct mu_err *err)
{
	struct mu_buf body MU_CLEANUP(mu_buf_free) = {0};

	mu_pb_pack(&ask->base, &body);
	return cli_door_ask(s->cli, &s->job, door, STREAM_STEP_ASK, (struct mu_view){body.data, body.len},
			    ret_fd, ret_reader, ret, err);
}

static bool job_is_over(struct srun *s, const char *node)
{
	struct mu_err err = {0};
	int rc = cli_job_fetch(s->cli, &s->job, &err);

	return cli_job_is_gone(&s->job, rc, node);
}

static int fail_job_over(struct mu_err *err)
{
	return mu_fail(
	    err, MU_EALREADYDONE,
	    "the job ended before all nodes were ready; if a Prolog failed, sinfo -R shows the node");
}

/* A component's Prolog may have failed. The script must not end before the controllers have that cause. */
static int await_job_over(struct srun *s, struct mu_err *err)
{
	for (unsigned tries = 0; tries < UNKNOWN_JOB_TRIES && !job_is_over(s, s->job.first.node); tries++)
		nanosleep(&(struct timespec){.tv_nsec = PAUSE_MSEC * 1000000L}, NULL);
	return fail_job_over(err);
}

/* Tells the job's first node, so that a failure of the job is charged to NODE. */
static void blame_node(struct srun *s, const char *node, bool port_unreachable)
{
	Mu__StepAsk ask = MU__STEP_ASK__INIT;
	Mu__StepGranted *granted = NULL;
	struct stream_reader reader = {0};
	struct mu_err err = {0};
	int fd = -1;

	ask.has_job = ask.has_number_only = ask.number_only = 1;
	ask.job = s->job.job;
	ask.unreachable_node = (char *)node;
	ask.has_port_unreachable = ask.port_unreachable = port_unreachable;
	if (srun_send_ask(s, &ask, &s->job.first, &fd, &reader, &granted, &err))
		return;
	close(fd);
	stream_reader_free(&reader);
}

void srun_report_failed_start(struct srun *s)
{
	const struct srun_conn *first = NULL;
	size_t failed = 0, started = 0;

	for (size_t i = 0; i < s->conns; i++) {
		if (s->conn[i].tasks_started)
			started++;
		if (s->conn[i].start_failed && failed++ == 0)
			first = &s->conn[i];
	}
	if (first && started >= failed && !s->joins)
		blame_node(first->of, first->node, false);
}

/* Whether to try NODE again after a connection failed. */
static bool wait_for_agent(struct srun *s, const char *node, struct cli_agent_wait *silence)
{
	if (cli_args_has(s->args, OPT_immediate))
		return false;
	bool tries_again = cli_agent_wait(s->cli, &s->job, node, silence);

	if (silence->is_unreachable && strcmp(node, s->job.first.node) != 0)
		blame_node(s, node, true);
	return tries_again;
}

bool srun_exclude_silent(struct srun *s, Mu__StepAsk *ask)
{
	const Mu__StepGranted *granted = s->granted;
	size_t before = ask->n_nodes_excluded;

	if (!granted->spare_nodes || ask->n_host)
		return false;
	char **excluded = mu_arena_alloc(&s->cli->arena, (before + granted->n_part) * sizeof *excluded);

	for (size_t i = 0; i < before; i++)
		excluded[i] = ask->nodes_excluded[i];
	ask->nodes_excluded = excluded;
	for (size_t i = 0; i < granted->n_part; i++) {
		const Mu__StepPart *part = granted->part[i];
		struct cli_door door = {part->node, part->addr && *part->addr ? part->addr : part->node,
					part->port};

		if (cli_door_answers(s->cli, &door))
			continue;
		excluded[ask->n_nodes_excluded++] = part->node;
		if (!s->cli->quiet)
			cli_say(s->cli, "The agent on %s is not responding; trying the job's other nodes",
				part->node);
	}
	return ask->n_nodes_excluded > before;
}

/* Fetches the job's row, which an srun on the job's first node has not needed so far. */
static bool controller_has_started(struct srun *s)
{
	struct mu_err ignored = {0};

	return !cli_job_fetch(s->cli, &s->job, &ignored) && s->job.row && s->job.row->state == JOB_RUNNING;
}

static int ask_until_ready(struct srun *s, const Mu__StepAsk *ask, int *ret_fd,
			   struct stream_reader *ret_reader, Mu__StepGranted **ret, struct mu_err *err)
{
	unsigned answered_try = 0;
	bool was_starting = false;
	struct cli_agent_wait silence = {0};
	for (unsigned tries = 1;; tries++) {
		int rc = srun_send_ask(s, ask, &s->job.first, ret_fd, ret_reader, ret, err);
		if (rc == MU_EJOBID && !s->job.row && !controller_has_started(s))
			return rc;
		if (rc == CLI_NODE_STARTING) {
			was_starting = true;
			answered_try = tries;
		} else if (rc == MU_ECONNECT && wait_for_agent(s, s->job.first.node, &silence)) {
			answered_try = tries;
		} else if (rc != MU_EJOBID || tries - answered_try > UNKNOWN_JOB_TRIES) {
			return rc == MU_EALREADYDONE && was_starting ? await_job_over(s, err) : rc;
		} else if (tries % TRIES_PER_JOB_CHECK == 0 && job_is_over(s, s->job.first.node)) {
			return was_starting
				   ? fail_job_over(err)
				   : mu_fail(err, MU_EALREADYDONE, "%s", mu_strerror(MU_EALREADYDONE));
		}
		nanosleep(&(struct timespec){.tv_nsec = PAUSE_MSEC * 1000000L}, NULL);
	}
}

int srun_ask_first_node(struct srun *s, const Mu__StepAsk *ask, int *ret_fd, struct stream_reader *ret_reader,
			Mu__StepGranted **ret, struct mu_err *err)
{
	for (unsigned tries = 0;; tries++) {
		int rc = ask_until_ready(s, ask, ret_fd, ret_reader, ret, err);
		bool has_left =
		    rc == MU_ECONNECT || rc == MU_ETIMEOUT || rc == MU_EJOBID || rc == MU_EALREADYDONE;
		bool may_move = !s->job.row || cli_job_can_move(&s->job);

		if (has_left && may_move && cli_job_follow(s->cli, &s->job))
			continue;
		/* The new first node may not have its order yet. */
		bool has_lost_node = s->job.row && s->job.row->failed_node && cli_job_can_move(&s->job);

		if (rc != MU_EDISABLED || !has_lost_node || tries >= TAKEOVER_TRIES)
			return rc;
		nanosleep(&(struct timespec){.tv_nsec = PAUSE_MSEC * 1000000L}, NULL);
	}
}

/* Sends ASK to the node of its part until it is granted or refused for good. */
static int ask_node(struct srun *s, const Mu__StepAsk *ask, struct srun_conn *ret, struct mu_err *err)
{
	const Mu__StepPart *part = ask->part;
	const struct cli_door door = {part->node, part->addr && *part->addr ? part->addr : part->node,
				      part->port};
	Mu__StepGranted *granted = NULL;
	bool was_busy = false;
	struct cli_agent_wait silence = {0};
	if (!cli_door_local(s->cli, part->node) && !s->job.has_key) {
		int rc = cli_job_fetch(s->cli, &s->job, err);
		if (rc)
			return rc;
	}
	unsigned answered_try = 0;
	for (unsigned tries = 1;; tries++) {
		int rc = srun_send_ask(s, ask, &door, &ret->fd, &ret->reader, &granted, err);
		if (rc > 0) {
			was_busy = true;
			answered_try = tries;
		} else if ((rc == MU_ECONNECT || rc == MU_ETIMEOUT) &&
			   wait_for_agent(s, part->node, &silence)) {
			answered_try = tries;
		} else if (rc == MU_EJOBID) {
			if (tries % TRIES_PER_JOB_CHECK == 0 && job_is_over(s, part->node))
				return fail_job_over(err);
			if (tries - answered_try > UNKNOWN_JOB_TRIES)
				return rc;
		} else {
			return rc == MU_EALREADYDONE && was_busy ? fail_job_over(err) : rc;
		}
		nanosleep(&(struct timespec){.tv_nsec = PAUSE_MSEC * 1000000L}, NULL);
	}
}

int srun_await_part(struct srun *s, struct srun *into, const Mu__StepAsk *step, Mu__StepPart *part,
		    Mu__StepWhole *whole, struct mu_err *err)
{
	if (!s->cli->conf.has_prolog && !s->cli->conf.spank.on && !step->resv_ports && !part->port_count)
		return 0;
	/* An agent answers a request for the next step number as soon as it would start a step. */
	Mu__StepAsk ask = MU__STEP_ASK__INIT;
	ask.has_job = ask.has_number_only = ask.number_only = 1;
	ask.job = s->job.job;
	ask.part = part;
	ask.whole = whole;
	ask.has_resv_ports = step->has_resv_ports;
	ask.resv_ports = step->resv_ports;
	ask.has_default_ports = ask.default_ports = step->default_ports;
	struct srun_conn conn = {.fd = -1};
	int rc = ask_node(s, &ask, &conn, err);
	if (rc) {
		into->failed_node = part->node;
		return rc;
	}
	close(conn.fd);
	stream_reader_free(&conn.reader);
	return 0;
}

int srun_start_part(struct srun *s, struct srun *into, const Mu__StepAsk *ask, Mu__StepPart *part,
		    const Mu__StepWhole *whole, uint32_t node_index, struct mu_err *err)
{
	if (!into->conns && cli_doors_check_file_limit(whole->nodes, err)) /* before any task runs */
		return MU_ELIMIT;
	Mu__StepWhole here = *whole;
	here.has_node_index = 1;
	here.node_index = node_index;
	Mu__StepAsk one = *ask;
	one.part = part;
	one.whole = &here;
	struct srun_conn conn = {.fd = -1, .of = s, .node = part->node};
	int rc = ask_node(s, &one, &conn, err);
	conn.granted_msec = cli_mono_msec();
	if (rc)
		into->failed_node = part->node;
	else
		into->conn[into->conns++] = conn;
	return rc;
}

uint32_t srun_reserve_port(void)
{
	struct sockaddr_in address = {.sin_family = AF_INET};
	socklen_t len = sizeof address;
	int fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);

	if (fd < 0)
		return 0;
	/* A standard stream that was closed must stay closed. */
	bool reserved = bind(fd, (struct sockaddr *)&address, len) == 0 &&
			getsockname(fd, (struct sockaddr *)&address, &len) == 0 &&
			fcntl(fd, F_DUPFD_CLOEXEC, 3) >= 0;

	close(fd);
	return reserved ? ntohs(address.sin_port) : 0;
}

bool srun_runs_in_job(uint32_t job)
{
	const char *own = getenv("SLURM_JOB_ID"), *components = getenv("SLURM_HET_SIZE");

	return own && llabs(strtoll(own, NULL, 10) - job) < (components ? strtoll(components, NULL, 10) : 1);
}
