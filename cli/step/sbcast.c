/* cli/step/sbcast.c: copies a file to every node of a job, through the tree of sbcast_tree.h. */
#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "cli/client/ask.h"
#include "cli/client/conf.h"
#include "cli/client/message.h"
#include "cli/client/people.h"
#include "cli/format/array.h"
#include "cli/format/sluid.h"
#include "cli/client/door.h"
#include "cli/args/option.h"
#include "cli/client/failure.h"
#include "cli/step/job_cluster.h"
#include "cli/step/libraries.h"
#include "cli/step/sbcast.h"
#include "cli/step/sbcast_tree.h"
#include "cli/submit/spec.h"
#include "cli/step/srun.h"
#include "proto/value/states.h"

/* Shared libraries below these directories are taken to be on every node. */
#define SYSTEM_LIBRARIES "/lib,/usr/lib,/lib64,/usr/lib64"

enum { EXIT_LOOKUP = 255 };

/* Standard input becomes the file; its mode and time. */
static int open_source(const char *path, struct stat *ret, struct mu_err *err)
{
	int fd = open(path, O_RDONLY | O_CLOEXEC);

	if (fd < 0)
		return mu_fail(err, MU_EIO, "Can't open `%s`: %s", path, strerror(errno));
	if (fstat(fd, ret) || !S_ISREG(ret->st_mode)) {
		close(fd);
		return mu_fail(err, MU_EINVAL, "`%s` is not a regular file", path);
	}
	if (dup2(fd, STDIN_FILENO) < 0) {
		close(fd);
		return mu_fail(err, MU_EIO, "Can't read `%s`: %s", path, strerror(errno));
	}
	close(fd);
	return 0;
}

static int find_job(struct cli *c, const struct cli_args *args, struct cli_job *ret, struct mu_err *err)
{
	const char *word = cli_args_value(args, OPT_bcast_jobid);
	struct cli_job_id id;

	if (!word)
		word = getenv("SLURM_JOB_ID");
	if (!word || !*word)
		return mu_fail(err, MU_EINVAL, "Need a job id to run this command.  Run from within a Slurm job or use "
					       "the --jobid option.");
	if (cli_job_id_resolve(c, word, &id, err))
		return MU_EINVAL;
	if (cli_one_job(c, &id, &ret->job, err) || cli_job_ask(c, ret, 2, 0, err) ||
	    cli_job_check_started(ret->row, err))
		return mu_wrap(err, "Slurm job %s lookup error", word);
	if (ret->row->state == JOB_SUSPENDED)
		return mu_fail(err, MU_EJOBID, "job %u is suspended; copy the file when it is resumed", ret->job);
	return 0;
}

/* Returns the exit code. */
static int send_file(struct cli *c, const struct cli_args *args, const struct cli_job *job, Mu__BroadcastAsk *plan,
		     const struct sbcast_file *t)
{
	struct mu_err err = {0};
	struct stat st;

	if (open_source(t->source, &st, &err)) {
		cli_error(c, "%s", err.text);
		return EXIT_LOOKUP;
	}
	if (c->verbose)
		cli_say(c, "copying %s, %lld bytes, to %s", t->source, (long long)st.st_size, t->destination);
	return sbcast_tree_send(c, args, job, plan, t, &st) ? 0 : 1;
}

/* Whether further files are sent after the exit code RC. The tree goes on without the nodes that have failed. */
static bool goes_on(int rc, const Mu__BroadcastAsk *plan)
{
	return rc == 0 || (rc != EXIT_LOOKUP && plan->n_node > 0);
}

/* The libraries of SOURCE go into the directory DEST_libs. */
static int send_libraries(struct cli *c, const struct cli_args *args, const struct cli_job *job, Mu__BroadcastAsk *plan)
{
	const char *excluded = cli_args_value(args, OPT_bcast_exclude_libs);
	struct mu_err err = {0};
	char **paths;
	size_t count;
	int rc = 0;

	if (cli_find_libraries(args->words[0], excluded ? excluded : SYSTEM_LIBRARIES, &c->arena, &paths, &count, &err))
		return cli_failed(c, &err);
	for (size_t i = 0; i < count && goes_on(rc, plan); i++) {
		const char *to = mu_arena_printf(&c->arena, "%s_libs%s", args->words[1], strrchr(paths[i], '/'));

		rc |= send_file(c, args, job, plan, &(struct sbcast_file){paths[i], to, true});
	}
	return rc;
}

static void say_settings(const struct cli *c, const struct cli_args *args, const struct cli_job *job)
{
	cli_say(c, "force      = %s", cli_args_has(args, OPT_bcast_force) ? "true" : "false");
	cli_say(c, "preserve   = %s", cli_args_has(args, OPT_bcast_preserve) ? "true" : "false");
	cli_say(c, "source     = %s", args->words[0]);
	cli_say(c, "dest       = %s", args->words[1]);
	cli_say(c, "jobid      = %u", job->job);
	cli_say(c, "node_list  = %s", job->row->node_list ? job->row->node_list : "");
}

bool cli_sends_libraries(const struct cli_given *given)
{
	return given && (!given->value || !*given->value || strchr("yY1tT", given->value[0]));
}

int cli_sbcast(struct cli *c, int argc, char **argv)
{
	struct cli_args args = {0};
	struct cli_job job = {0};
	Mu__BroadcastAsk plan = MU__BROADCAST_ASK__INIT;
	struct mu_err err = {0};
	int rc;

	if (cli_begin(c, argc, argv, false, &args, &rc))
		return rc;
	if (args.word_count != 2) {
		fprintf(stderr, "Need two file names, have %zu names\nTry \"sbcast --help\" for more information\n",
			args.word_count);
		return 1;
	}
	if (cli_select_job_cluster(c, &args, &err) || find_job(c, &args, &job, &err)) {
		cli_error(c, "%s", err.text);
		bool is_about_job = err.code == MU_EJOBID || err.code == MU_EPERM || job.row;

		return is_about_job ? EXIT_LOOKUP : 1;
	}
	if (sbcast_tree_plan(c, &args, &job, &plan, &err))
		return cli_failed(c, &err);
	(void)srun_raise_file_limit();
	if (c->verbose)
		say_settings(c, &args, &job);
	rc = send_file(c, &args, &job, &plan, &(struct sbcast_file){args.words[0], args.words[1], false});
	if (goes_on(rc, &plan) && cli_sends_libraries(cli_args_last(&args, OPT_bcast_send_libs)))
		rc |= send_libraries(c, &args, &job, &plan);
	return rc;
}
