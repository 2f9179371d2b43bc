/* cli/tunnel/step.c: see step.h. */
#include "cli/tunnel/step.h"

#include <assert.h>
#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "cli/client/ask.h"
#include "cli/client/blob.h"
#include "cli/step/srun.h"
#include "cli/submit/allocate.h"
#include "cli/tunnel/job.h"
#include "log/os/files.h"
#include "log/os/spawn.h"

enum { LAST_MESSAGE_MSEC = 1000 };

/* ---- the environment ---- */

/* Appends the variables with which JOB was submitted, each ended by a NUL byte. Only batch jobs have them. */
static bool fetch_environment(struct cli *c, const Mu__JobRow *job, struct mu_buf *out)
{
	if (!job->spec || !job->spec->has_env_hash)
		return false;
	return !cli_blob_fetch(c, job->id, job->spec->env_hash, out, &(struct mu_err){0}) && out->len;
}

static bool has_prefix(const char *variable, const char *const *prefixes)
{
	for (; *prefixes; prefixes++)
		if (strncmp(variable, *prefixes, strlen(*prefixes)) == 0)
			return true;
	return false;
}

static void set_variable(struct cli *c, const char *variable)
{
	char *value = mu_arena_strdup(&c->arena, variable), *name = strsep(&value, "=");

	if (value)
		setenv(name, value, 1);
}

/* Gives the process the variables that a shell of salloc would have in JOB. */
static void take_job_environment(struct cli *c, const Mu__JobRow *job)
{
	/* These say how to reach the cluster, so they stay the caller's. */
	static const char *const access[] = {"SLURM_CONF", "SLURM_JWT=", "MUSTER_CONF=", NULL};
	/* These are options of srun, or describe another job. */
	static const char *const options[] = {"SLURM_", "SLURMD_", "SRUN_", "PYXIS_", NULL};
	static const char *const stored_only[] = {"SLURM_SUBMIT_DIR=", NULL};
	MU_CLEANUP(mu_buf_free) struct mu_buf stored = {0}, own = {0};
	bool has_stored = fetch_environment(c, job, &stored);
	const struct mu_buf *base = has_stored ? &stored : &own;

	for (char **variable = environ; *variable; variable++)
		mu_buf_add(&own, *variable, strlen(*variable) + 1);
	clearenv();
	cli_allocation_export(c, job->spec, job);
	unsetenv("SLURM_CONTAINER");
	unsetenv("SLURM_SUBMIT_DIR"); /* That was this directory. */
	for (char *at = (char *)base->data; at && at < (char *)base->data + base->len; at += strlen(at) + 1)
		if (!has_prefix(at, options) || (has_stored && has_prefix(at, stored_only)))
			set_variable(c, at);
	for (char *at = (char *)own.data; at && at < (char *)own.data + own.len; at += strlen(at) + 1)
		if (has_prefix(at, access))
			set_variable(c, at);
}

/* ---- srun ---- */

static void pass_messages(struct tunnel_step *step)
{
	char chunk[4096];
	ssize_t len = read(step->errors, chunk, sizeof chunk);

	if (len > 0) {
		(void)files_write_fd(STDERR_FILENO, chunk, (size_t)len);
	} else if (len == 0) {
		close(step->errors);
		step->errors = -1;
	}
}

/* Call it when srun has closed its output. */
static void pass_last_messages(struct tunnel_step *step)
{
	while (step->errors >= 0 && poll(&(struct pollfd){step->errors, POLLIN, 0}, 1, LAST_MESSAGE_MSEC) > 0)
		pass_messages(step);
}

/* Other lines are what the site's prologs print. False if srun ends first. */
static bool await_greeting(struct tunnel_step *step)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf line = {0};
	size_t len = strlen(TUNNEL_GREETING);

	for (;;) {
		struct pollfd watched[] = {{step->in, POLLIN, 0}, {step->errors, POLLIN, 0}};
		char byte;

		if (poll(watched, 2, -1) < 0 && errno != EINTR)
			return false;
		if (watched[1].revents)
			pass_messages(step);
		if (!watched[0].revents)
			continue;
		if (read(step->in, &byte, 1) != 1)
			return false;
		mu_buf_add(&line, &byte, 1);
		if (byte != '\n')
			continue;
		if (line.len >= len && strcmp((char *)line.data + line.len - len, TUNNEL_GREETING) == 0)
			return true;
		const char *port = strstr((char *)line.data, TUNNEL_PORT_PREFIX);

		if (port)
			step->found_port = (uint16_t)strtoul(port + strlen(TUNNEL_PORT_PREFIX), NULL, 10);
		else
			(void)files_write_fd(STDERR_FILENO, line.data, line.len);
		mu_buf_reset(&line);
	}
}

/* Returns 0 or a negated errno value. */
static int spawn_srun(char **argv, struct tunnel_step *step)
{
	int pipes[3][2] = {{-1, -1}, {-1, -1}, {-1, -1}}, code = 0;
	pid_t pid;

	for (size_t i = 0; i < 3 && !code; i++)
		code = pipe2(pipes[i], O_CLOEXEC) ? -errno : 0;
	int theirs[] = {pipes[0][0], pipes[1][1], pipes[2][1]};
	struct spawn srun = {.argv = argv,
			     .program = "/proc/self/exe",
			     .fd = {SPAWN_FD(theirs[0]), SPAWN_FD(theirs[1]), SPAWN_FD(theirs[2])},
			     .isolation = SPAWN_SESSION};

	if (!code)
		code = spawn_start(&srun, &pid);
	for (size_t i = 0; i < 3; i++)
		if (theirs[i] >= 0)
			close(theirs[i]);
	step->out = pipes[0][1];
	step->in = pipes[1][0];
	step->errors = pipes[2][0];
	return code;
}

static const char *choose_node(const Mu__JobRow *job, const char *wanted)
{
	if (!wanted)
		wanted = job->batch_host;
	for (size_t i = 0; i < job->n_alloc; i++)
		if (!wanted || strcmp(job->alloc[i]->node, wanted) == 0)
			return job->alloc[i]->node;
	return NULL;
}

int tunnel_step_start(struct cli *c, const struct cli_job *job, const char *node, const char *mode,
		      int64_t number, struct tunnel_step *ret, struct mu_err *err)
{
	struct tunnel_step step = {.node = choose_node(job->row, node)};
	bool is_session = strcmp(mode, "ssh") == 0;

	if (!step.node)
		return mu_fail(err, MU_ENODENAME, "job %u has no node \"%s\"; its nodes are %s", job->job,
			       node ? node : "", job->row->node_list);
	char *argv[] = {"srun",
			mu_arena_printf(&c->arena, "--jobid=%u", job->job),
			mu_arena_printf(&c->arena, "--nodelist=%s", step.node),
			is_session ? "--job-name=ssh" : "--job-name=forward",
			"--nodes=1",
			"--ntasks=1",
			is_session ? "--external-launcher=" SRUN_SESSION_LAUNCHER : "--external-launcher",
			"--export=ALL",
			"--cpu-bind=none",
			"--mpi=none",
			"--unbuffered",
			"--chdir=/",
			"/bin/sh",
			"-c",
			tunnel_node_script(c, mode, number),
			NULL};

	take_job_environment(c, job->row);
	sigaction(SIGPIPE, &(struct sigaction){.sa_handler = SIG_IGN}, NULL);
	int code = spawn_srun(argv, &step);

	if (code) {
		code = mu_fail(err, MU_EIO, "cannot run srun: %s", strerror(-code));
	} else if (!await_greeting(&step)) {
		pass_last_messages(&step);
		code = mu_fail(err, MU_EIO, "cannot connect to job %u on %s", job->job, step.node);
	}
	if (code) {
		tunnel_step_done(&step);
		return code;
	}
	(void)srun_raise_file_limit();
	step.link = tunnel_link_new(step.in, step.out, NULL, NULL);
	*ret = step;
	return 0;
}

bool tunnel_step_run_once(struct tunnel_step *step, struct pollfd *others, size_t count)
{
	struct pollfd watched[3] = {{.fd = step->errors, .events = POLLIN}};

	assert(count < sizeof watched / sizeof *watched);
	for (size_t i = 0; i < count; i++)
		watched[i + 1] = others[i];
	bool is_open = tunnel_link_run_once(step->link, watched, count + 1);

	for (size_t i = 0; i < count; i++)
		others[i] = watched[i + 1];
	if (watched[0].revents)
		pass_messages(step);
	if (!is_open)
		pass_last_messages(step);
	return is_open;
}

void tunnel_step_done(struct tunnel_step *step)
{
	const int fds[] = {step->in, step->out, step->errors};

	tunnel_link_free(step->link);
	for (size_t i = 0; i < sizeof fds / sizeof *fds; i++)
		if (fds[i] >= 0)
			close(fds[i]);
}
