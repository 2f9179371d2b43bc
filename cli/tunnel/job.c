/* cli/tunnel/job.c: see job.h. */
#include "cli/tunnel/job.h"

#include <inttypes.h>
#include <limits.h>
#include <poll.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "cli/args/option.h"
#include "cli/client/ask.h"
#include "cli/client/conf.h"
#include "cli/client/message.h"
#include "cli/client/node_muster.h"
#include "cli/submit/allocate.h"
#include "cli/submit/refusal.h"
#include "cli/submit/srun_image.h"
#include "cli/submit/wait_cause.h"
#include "log/os/spawn.h"
#include "proto/base/hash.h"
#include "proto/value/states.h"

enum { UNTIL_STARTED = 2, ROUND_MSEC = 1000, EARLIER_JOBS_MAX = 1000 };

static bool is_active(const Mu__JobRow *job)
{
	return job->state == JOB_PENDING || job->state == JOB_RUNNING || job->state == JOB_SUSPENDED;
}

char *tunnel_node_script(struct cli *c, const char *mode, int64_t number)
{
	char path[PATH_MAX] = "";

	if (readlink("/proc/self/exe", path, sizeof path - 1) < 0 || strchr(path, '\''))
		path[0] = 0;
	const char *run = mu_arena_printf(&c->arena, "exec \"$m\" tunnel-end %s %" PRId64, mode, number);

	/* dash does not pass on variables with unusual names, such as bash's functions. So it stays, and offers what it got. */
	if (strcmp(mode, "ssh") == 0)
		run = "{ exec 3</proc/self/environ; \"$m\" tunnel-end ssh 3; exit; }";
	return mu_arena_printf(&c->arena, "m='%s'; " CLI_NODE_MUSTER_SCRIPT("ssh-proxy --help", "%s"), path,
			       run);
}

int tunnel_job_check_options(struct cli *c, char **options, size_t count, struct mu_err *err)
{
	static const int own[] = {OPT_job_name, OPT_test_only, OPT_container, OPT_clusters, OPT_uid, OPT_gid};
	struct cli_args args = {0};
	int code = cli_args_words(&args, MU_SRUN, CLI_LINE, options, count, false, &c->arena, err);

	/* An unknown option may be a SPANK plugin's, which only sbatch can tell. */
	if (code == MU_ESYNTAX && cli_conf_load(c, NULL) == 0 && c->conf.spank.on)
		return 0;
	if (code)
		return code;
	if (args.word_count)
		return mu_fail(err, MU_EINVAL,
			       "unexpected argument \"%s\"; give one job, and then only options",
			       args.words[0]);
	for (size_t i = 0; i < args.count; i++) {
		const struct mu_option *option = args.given[i].option;
		bool applies = (option->commands & MU_SBATCH) && !cli_image_option(option);

		for (size_t k = 0; k < sizeof own / sizeof *own; k++)
			applies = applies && option->id != own[k];
		if (!applies)
			return mu_fail(err, MU_EINVAL,
				       "--%s does not apply to a job for SSH sessions; omit it",
				       option->name);
	}
	return 0;
}

/* The key of sbatch --token for the job that follows job PREVIOUS of the same name. */
static char *make_token(struct cli *c, const char *name, const char *script, uint32_t previous)
{
	const char *text = mu_arena_printf(&c->arena, "%s\n%s", name, script);
	struct mu_hash hash;
	char digits[2 * MU_HASH_BYTES + 1];

	mu_hash_bytes(text, strlen(text), &hash);
	mu_hash_print(&hash, digits);
	return mu_arena_printf(&c->arena, "--token=ssh-proxy-%.16s-%u", digits, previous);
}

static int run_sbatch(struct cli *c, const char *name, char **options, size_t count, int64_t idle_sec,
		      uint32_t previous, uint32_t *ret_job, struct mu_err *err)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf output = {0};
	char *script = tunnel_node_script(c, "hold", idle_sec);
	char *fixed[] = {"sbatch",
			 "--parsable",
			 "--no-requeue",
			 "--output=/dev/null",
			 mu_arena_printf(&c->arena, "--job-name=%s", name),
			 mu_arena_printf(&c->arena, "--wrap=%s", script),
			 make_token(c, name, script, previous)};
	char **argv = mu_arena_alloc(&c->arena, sizeof fixed + (count + 1) * sizeof *argv);
	int status = 0;

	memcpy(argv, fixed, sizeof fixed);
	memcpy(argv + sizeof fixed / sizeof *fixed, options, count * sizeof *argv);
	int code = spawn_run(
	    &(struct spawn){.argv = argv, .program = "/proc/self/exe", .fd = {SPAWN_NULL, SPAWN_OUTPUT}},
	    &output, &status);

	if (code)
		return mu_fail(err, MU_EIO, "cannot run sbatch: %s", strerror(-code));
	*ret_job = (uint32_t)strtoul((char *)output.data, NULL, 10);
	return status || !*ret_job ? mu_fail(err, MU_EINVAL, "job \"%s\" was not submitted", name) : 0;
}

static bool is_active_as(const Mu__JobRow *job, const char *name)
{
	return is_active(job) && job->spec && job->spec->name && strcmp(job->spec->name, name) == 0;
}

/* A token gives all callers one job, but is remembered after that job has ended or was renamed. The next token is then derived from
 * that job's ID, so all callers follow the same chain. */
int tunnel_job_allocate(struct cli *c, const char *name, char **options, size_t count, int64_t idle_sec,
			uint32_t *ret_job, struct mu_err *err)
{
	int64_t looked_usec = c->now_usec;
	uint32_t previous = 0;

	for (int i = 0; i < EARLIER_JOBS_MAX; i++) {
		struct cli_job job = {0};
		int code = run_sbatch(c, name, options, count, idle_sec, previous, &job.job, err);

		if (code)
			return code;
		code = cli_job_ask(c, &job, UNTIL_STARTED, 0, err);
		if (code && code != MU_EJOBID)
			return code;
		if (!code && (is_active_as(job.row, name) || job.row->submit_usec > looked_usec)) {
			*ret_job = job.job;
			return 0;
		}
		previous = job.job;
	}
	return mu_fail(err, MU_ELIMIT, "you had %d jobs named \"%s\" within a day; choose another name",
		       EARLIER_JOBS_MAX, name);
}

struct wait_messages {
	bool began;
	uint32_t reason, notices;
};

static void say_pending(struct cli *c, const Mu__JobRow *job, struct wait_messages *told)
{
	if (!told->began) {
		if (cli_wait_reason_text(job->reason))
			cli_say(c, "%s", cli_wait_reason_text(job->reason));
		cli_say(c, "waiting for job %u to start; muster why %u has the details", job->id, job->id);
	}
	told->began = true;
	cli_say_wait_cause(c, job, &told->reason);
	cli_say_notices(c, job, &told->notices);
}

int tunnel_job_await(struct cli *c, struct cli_job *job, int client_fd, struct mu_err *err)
{
	struct pollfd client = {.fd = client_fd, .events = POLLRDHUP};
	struct wait_messages told = {0};

	for (;;) {
		int code = cli_job_ask(c, job, UNTIL_STARTED, ROUND_MSEC, err);
		bool is_pending = !code && job->row->state == JOB_PENDING;

		if (code && !cli_controllers_are_away(code))
			return code;
		/* A job that is COMPLETING may still be requeued. */
		if (!code && mu_job_state_ended(job->row->state))
			return mu_fail(err, MU_EALREADYDONE,
				       "job %u has ended; muster why %u gives the cause", job->job, job->job);
		if (is_pending && job->row->service)
			return mu_fail(
			    err, MU_EINVAL,
			    "job %u is a service; give the ID of a replica, which muster why %u lists",
			    job->job, job->job);
		if (is_pending)
			say_pending(c, job->row, &told);
		else if (!code && is_active(job->row))
			break;
		if (poll(&client, 1, is_pending ? 0 : ROUND_MSEC) > 0)
			return mu_fail(err, MU_ECONNECT, "the client has left; job %u stays in the queue",
				       job->job);
	}
	if (told.began)
		cli_say(c, "job %u has been allocated resources", job->job);
	return 0;
}
