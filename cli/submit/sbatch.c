/* cli/submit/sbatch.c: submits a batch script. */
#include <errno.h>
#include <inttypes.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#include "cli/client/ask.h"
#include "cli/client/conf.h"
#include "cli/client/failure.h"
#include "cli/client/message.h"
#include "cli/client/people.h"
#include "cli/history/slice.h"
#include "cli/submit/cluster_choice.h"
#include "cli/submit/wait_cause.h"
#include "cli/submit/allocate.h"
#include "cli/submit/environment.h"
#include "cli/submit/filter.h"
#include "cli/submit/foreign.h"
#include "cli/submit/het.h"
#include "cli/submit/nearest_request.h"
#include "cli/submit/option_check.h"
#include "cli/submit/refusal.h"
#include "cli/submit/sbatch.h"
#include "cli/submit/script_hints.h"
#include "cli/submit/spec.h"
#include "cli/submit/srun_image.h"
#include "cli/submit/submitter.h"
#include "log/os/files.h"
#include "proto/base/text_file.h"
#include "proto/value/signals.h"
#include "proto/value/states.h"

enum { WAIT_MSEC = 30000 };

extern char **environ;

struct script {
	char *text;
	size_t len;
	const char *name;    /* of the job when nobody names it */
	const char *command; /* absolute path, "" for standard input and --wrap */
	struct cli_foreign foreign;
	const struct cli_wrapped_script *wrapped; /* NULL for sbatch itself */
};

static int read_stdin(struct mu_arena *arena, struct script *s, struct mu_err *err)
{
	struct mu_buf text MU_CLEANUP(mu_buf_free) = {0};
	int rc = files_read_fd(STDIN_FILENO, CLI_SCRIPT_MAX, &text);

	if (rc == -EFBIG)
		return mu_fail(err, MU_ELIMIT, "The batch script is too large: the maximum is %d bytes", CLI_SCRIPT_MAX);
	if (rc)
		return mu_fail(err, MU_EIO, "Unable to read the script from standard input: %s", strerror(-rc));
	s->text = mu_arena_dup(arena, text.data, text.len + 1);
	s->len = text.len;
	s->name = "sbatch";
	s->command = "";
	return 0;
}

/* A script is looked for in the directory of --chdir, then where sbatch is called, then along PATH. As in Slurm, the
 * first two change places for a name that begins with a dot. */
static const char *find_script(struct mu_arena *arena, const struct cli_args *args)
{
	const char *name = args->words[0], *dir = cli_args_value(args, OPT_chdir), *there;

	bool is_here = access(name, R_OK) == 0;

	if (name[0] == '/' || (name[0] == '.' && is_here))
		return name;
	there = dir ? mu_arena_printf(arena, "%s/%s", dir, name) : NULL;
	if (!there || access(there, R_OK))
		there = is_here || strchr(name, '/') ? NULL : cli_find_file(arena, name, R_OK);
	return there ? there : name;
}

static int read_script(struct mu_arena *arena, const struct cli_args *args, struct script *s,
		       struct mu_err *err)
{
	const char *wrap = cli_args_value(args, OPT_wrap), *slash, *path;
	int rc;

	if (s->wrapped) {
		s->text = mu_arena_strdup(arena, s->wrapped->text);
		s->len = strlen(s->text);
		s->name = s->wrapped->name;
		s->command = s->wrapped->path ? cli_absolute_path(arena, s->wrapped->path) : "";
		s->foreign.has_umask = s->wrapped->has_umask;
		s->foreign.umask = s->wrapped->umask;
		return 0;
	}
	if (wrap && args->word_count)
		return mu_fail(err, MU_EINVAL, "Script arguments not permitted with --wrap option");
	if (wrap) {
		s->text = mu_arena_printf(
		    arena, "#!/bin/sh\n# This script was created by sbatch --wrap.\n\n%s\n", wrap);
		s->len = strlen(s->text);
		s->name = "wrap";
		s->command = "";
		return 0;
	}
	if (!args->word_count)
		return read_stdin(arena, s, err);
	path = find_script(arena, args);
	rc = cli_read_file(path, CLI_SCRIPT_MAX, arena, &s->text, &s->len, err);
	if (rc == MU_ENOENT || rc == MU_EIO)
		return mu_fail(err, rc, "Unable to open file %s", args->words[0]);
	if (rc)
		return rc;
	slash = strrchr(path, '/');
	s->name = slash ? slash + 1 : path;
	s->command = cli_absolute_path(arena, path);
	return 0;
}

static ProtobufCBinaryData bytes(struct mu_arena *arena, const char *text)
{
	return (ProtobufCBinaryData){strlen(text), (uint8_t *)mu_arena_strdup(arena, text)};
}

int cli_spec_surroundings(struct cli *c, const char *command, int argc, char **argv, Mu__JobSpec *spec,
			  struct mu_err *err)
{
	mode_t mask = umask(0);

	umask(mask);
	return cli_describe_submitter(c, command, argc, argv, mask, spec, err);
}

/* What the submitting process itself brings along. */
static int add_surroundings(struct cli *c, const struct cli_args *args, const struct script *s, int argc,
			    char **argv, Mu__JobSpec *spec, struct mu_err *err)
{
	spec->batch = 1;
	if (!spec->name)
		spec->name = (char *)s->name;
	spec->has_command = 1;
	spec->command = bytes(&c->arena, s->command);
	if (args->word_count > 1) {
		spec->n_argv = args->word_count - 1;
		spec->argv = mu_arena_alloc(&c->arena, spec->n_argv * sizeof *spec->argv);
		for (size_t i = 0; i < spec->n_argv; i++)
			spec->argv[i] = bytes(&c->arena, args->words[i + 1]);
	}
	int rc = cli_spec_surroundings(c, "sbatch", argc, argv, spec, err);

	if (s->foreign.has_umask)
		spec->umask = s->foreign.umask;
	return rc;
}

static void add_missing_variables(struct cli *c, char **variables, struct mu_buf *env)
{
	for (; variables && *variables; variables++) {
		int name_len = (int)strcspn(*variables, "=");

		if (!cli_has_variable(env, mu_arena_printf(&c->arena, "%.*s=", name_len, *variables)))
			mu_buf_add(env, *variables, strlen(*variables) + 1);
	}
}

static int make_environment(struct cli *c, const struct cli_args *args, const Mu__JobSpec *spec,
			    struct mu_buf *env, struct mu_err *err)
{
	cli_export_submit_dir();
	return cli_batch_environment(c, args, spec->export, environ, env, err);
}

/* Follows Slurm's own line, which tools parse. */
static void explain_unknown(const struct cli *c, const Mu__SubmitAsk *ask, int code)
{
	if (ask->test_only || (code != MU_ETIMEOUT && code != MU_EUNKNOWN))
		return;
	cli_error(c, "The outcome is unknown: the job may still be accepted. %s",
		  ask->token ? "Repeat the command with the same --token; that cannot create a second job."
			     : "Check squeue and sacct before you submit it again, or use --token KEY to make retries safe.");
}

static int exit_of(const Mu__JobRow *row)
{
	if (row->exit_signal)
		return 1;
	return row->exit_code ? row->exit_code : row->state == JOB_COMPLETED ? 0 : 1;
}

/* From the records of JOB, which has ended. Of an array, the highest of all tasks. */
static int highest_exit(struct cli *c, uint32_t job)
{
	Mu__Query query = MU__QUERY__INIT;
	struct mu_err err = {0};
	void **rows;
	size_t count;
	int highest = 0;

	query.has_what = query.has_slim = query.slim = 1;
	query.what = MU__WHAT__WHAT_ACCT;
	query.job = &job;
	query.n_job = 1;
	int64_t until_msec = cli_mono_msec() + CLI_OUTAGE_MSEC;
	int rc;

	while (cli_controllers_are_away(rc = cli_query_all(c, &query, &mu__hist_row__descriptor, &rows, &count, &err)) &&
	       cli_mono_msec() < until_msec)
		nanosleep(&(struct timespec){.tv_sec = 1}, NULL);
	if (!rc && !count)
		rc = mu_fail(&err, MU_EJOBID, "%s", mu_strerror(MU_EJOBID));
	if (rc) {
		cli_error(c, "reading the exit code of job %u: %s", job, err.text);
		return 1;
	}
	for (size_t i = 0; i < count; i++) {
		const Mu__HistRow *row = rows[i];
		bool is_meant = row->job && (row->job->id == job || row->job->array_job == job);
		int code = is_meant ? exit_of(row->job) : 0;

		highest = code > highest ? code : highest;
	}
	return highest;
}

/* Returns the job's exit code when it has ended. */
static int wait_for(struct cli *c, uint32_t job)
{
	int64_t lost_msec = 0;

	for (;;) {
		Mu__Request request = MU__REQUEST__INIT;
		Mu__WaitAsk ask = MU__WAIT_ASK__INIT;
		struct mu_err err = {0};
		Mu__Reply *reply = NULL;
		const Mu__JobRow *row;
		int rc;

		ask.has_job = ask.has_wait_msec = ask.has_until = 1;
		ask.job = job;
		ask.wait_msec = WAIT_MSEC;
		ask.until = 1;
		request.ask_case = MU__REQUEST__ASK_WAIT;
		request.wait = &ask;
		rc = cli_ask_within(c, &request, WAIT_MSEC + 15000, &reply, &err);
		if (rc) { /* a controller that is away for a while does not end the wait */
			lost_msec = lost_msec ? lost_msec : cli_mono_msec();
			if (cli_mono_msec() - lost_msec > CLI_OUTAGE_MSEC) {
				cli_error(c, "waiting for job %u: %s", job, err.text);
				return 1;
			}
			nanosleep(&(struct timespec){.tv_sec = 1}, NULL);
			continue;
		}
		lost_msec = 0;
		if (reply->code == MU_EJOBID) /* It has been purged already. */
			return highest_exit(c, job);
		if (reply->code) {
			cli_error(c, "waiting for job %u: %s", job,
				  reply->text ? reply->text : mu_strerror(reply->code));
			return 1;
		}
		row = reply->answer_case == MU__REPLY__ANSWER_JOB_ROW ? reply->job_row : NULL;
		if (!row || !mu_job_state_ended(row->state)) {
			if (!row) /* an answer without a row must not become a busy loop */
				nanosleep(&(struct timespec){.tv_nsec = 100000000}, NULL);
			continue;
		}
		return row->array_job == job ? highest_exit(c, job) : exit_of(row);
	}
}

static int submit(struct cli *c, const struct cli_args *args, struct cli_part *parts, size_t count,
		  const struct script *s)
{
	Mu__JobSpec *spec = &parts[0].spec;
	struct mu_buf env MU_CLEANUP(mu_buf_free) = {0};
	Mu__Request request = MU__REQUEST__INIT;
	Mu__SubmitAsk ask = MU__SUBMIT_ASK__INIT;
	Mu__Blob *blobs[2];
	Mu__Reply *reply = NULL;
	struct mu_err err = {0};
	bool test_only = cli_args_has(args, OPT_test_only);

	cli_image_export(c, args, cli_setenv, NULL);
	if (cli_image_ask(c, args, &spec->image, &spec->container, &err) ||
	    make_environment(c, args, spec, &env, &err))
		return cli_failed(c, &err);
	if (s->wrapped)
		add_missing_variables(c, s->wrapped->variables, &env);
	if (spec->signal_number && spec->time_limit_sec > 0 && spec->signal_before_sec >= spec->time_limit_sec)
		cli_warning(c, "--signal asks for %u s before the end, but the time limit is only %lld s; the signal "
			       "will come %d s after the start",
			    spec->signal_before_sec, (long long)spec->time_limit_sec, MU_SIGNAL_EARLIEST_SEC);
	spec->has_script_hash = spec->has_env_hash = 1;
	blobs[0] = cli_blob_make(&c->arena, s->text, s->len, &spec->script_hash);
	blobs[1] = cli_blob_make(&c->arena, env.data ? (void *)env.data : "", env.len, &spec->env_hash);
	ask.spec = spec;
	ask.component = cli_parts_others(c, parts, count);
	ask.n_component = count - 1;
	ask.blob = blobs;
	ask.n_blob = 2;
	ask.has_test_only = ask.test_only = test_only;
	ask.token = (char *)cli_args_value(args, OPT_token);
	if (!cli_choose_cluster(c, &ask))
		return cli_error_exit_code();
	if (test_only && count > 1) {
		int rc = cli_allocate_test_het(c, parts, count);

		if (rc)
			cli_print_nearest_request(c, parts, count, NULL);
		return rc;
	}
	request.ask_case = MU__REQUEST__ASK_SUBMIT;
	request.submit = &ask;
	if (cli_ask(c, &request, &reply, &err)) {
		cli_report_refusal(c, spec, err.code, err.text, test_only);
		explain_unknown(c, &ask, err.code);
		return cli_error_exit_code();
	}
	if (reply->code) {
		cli_report_refusal(c, spec, reply->code, reply->text, test_only);
		explain_unknown(c, &ask, reply->code);
		if (!s->wrapped) /* The options of PBS and LSF have other names. */
			cli_print_nearest_request(c, parts, count, &ask);
		return cli_error_exit_code();
	}
	if (test_only) {
		cli_say_test(c, reply);
		return 0;
	}
	cli_filter_submitted(c, reply->job, CLI_FILTER_NO_STEP);
	const char *cluster = c->cluster_count ? c->conf.cluster : NULL;

	if (s->wrapped) {
		s->wrapped->accepted(s->wrapped->arg, reply->job);
	} else if (cli_args_has(args, OPT_parsable)) {
		printf("%u%s%s\n", reply->job, cluster ? ";" : "", cluster ? cluster : "");
	} else if (!c->quiet) {
		printf("Submitted batch job %u%s%s\n", reply->job, cluster ? " on cluster " : "",
		       cluster ? cluster : "");
	}
	fflush(stdout);
	const char *receipt = cli_args_value(args, OPT_receipt);
	if (!receipt || !*receipt)
		receipt = mu_arena_printf(&c->arena, "slurm-%u.receipt", reply->job);
	if (cli_args_has(args, OPT_receipt) &&
	    receipt_write(c, receipt, reply->job, reply->pos, spec->script_hash))
		return 1;
	if (!cli_args_has(args, OPT_parsable))
		cli_warn_if_never(c, reply->job);
	return cli_args_has(args, OPT_wait) ? wait_for(c, reply->job) : 0;
}

/* Adds the invisible character that may be to blame. */
static int fail_with_hint(struct cli *c, const struct script *script, const struct mu_err *err)
{
	const char *hint = cli_script_odd_character(script->text, script->len, &c->arena);
	const char *character = mu_text_confusable(err->text, strlen(err->text));
	int rc = cli_report_bad_options(c, err);

	if (hint)
		cli_error(c, "%s", hint);
	else if (character)
		cli_error(c, "the argument contains %s; retype it", character);
	return rc;
}

/* As in Slurm, #PBS and #BSUB lines override #SBATCH lines, in every component. */
static int add_foreign(struct cli *c, struct script *script, struct cli_args *args, struct mu_err *err)
{
	int rc = cli_foreign_read(script->text, script->len, &c->arena, &script->foreign, err);

	return rc ? rc
		  : cli_args_words(args, MU_SBATCH, CLI_SCRIPT, script->foreign.option, script->foreign.options,
				   false, &c->arena, err);
}

/* What Slurm passes over in silence is mentioned only to a person at a terminal, unless nobody could see it. */
static void warn_of_directives(struct cli *c, const struct script *script)
{
	const struct cli_foreign *foreign = &script->foreign;

	for (size_t i = 0; i < foreign->unknowns; i++)
		cli_warning(c, "%s", foreign->unknown[i]);
	bool invisible = false, at_terminal = !c->quiet && isatty(STDERR_FILENO);
	const char *lost = cli_script_lost_directive(script->text, script->len, &c->arena, &invisible);

	if (lost && (at_terminal || invisible))
		cli_warning(c, "%s", lost);
	for (size_t i = 0; at_terminal && i < foreign->untranslateds; i++)
		cli_warning(c, "%s", foreign->untranslated[i]);
}

/* The options of every component: of the line, of the script's part for it, of the environment. --wrap's text
 * holds no directives of its own. */
static int read_parts(struct cli *c, struct script *script, bool wrapped, struct cli_part *parts,
		      size_t *count, struct mu_err *err)
{
	size_t in_script = 1;

	for (size_t i = 0; i < *count || (!wrapped && i < in_script); i++) {
		bool only_in_script = i == *count;
		int rc = only_in_script ? cli_parts_add(c, parts, count, err) : 0;

		/* The last options of the command line also apply to the script's further components. */
		if (!rc && only_in_script)
			cli_args_append(&parts[i].args, &parts[i - 1].args, CLI_LINE, NULL, 0, &c->arena);
		if (!rc && !wrapped)
			rc = cli_script_options(script->text, script->len, &parts[i].args, i, &in_script,
						&c->arena, err);
		if (!rc && !wrapped && !cli_args_has(&parts[0].args, OPT_ignore_pbs))
			rc = add_foreign(c, script, &parts[i].args, err);
		if (rc)
			return rc;
		cli_args_order(&parts[i].args);
	}
	return 0;
}

int cli_sbatch(struct cli *c, int argc, char **argv)
{
	return cli_sbatch_wrapped(c, argc, argv, NULL);
}

int cli_sbatch_wrapped(struct cli *c, int argc, char **argv, const struct cli_wrapped_script *wrapped)
{
	struct cli_args args = {0};
	struct script script = {.wrapped = wrapped};
	struct cli_part *parts;
	struct mu_err err = {0};
	size_t words, count;
	int rc;

	if (cli_begin(c, argc, argv, true, &args, &rc))
		return rc;
	if (cli_parts_split(c, &args, false, &parts, &count, &err))
		return cli_report_bad_options(c, &err);
	struct cli_args *first = &parts[0].args;

	/* Those that say what sbatch is to do may stand behind any colon. */
	static const int own[] = {OPT_wrap,  OPT_parsable, OPT_wait,	    OPT_test_only,
				  OPT_quiet, OPT_export_file, OPT_receipt, OPT_token};

	for (size_t i = 1; i < count; i++)
		cli_args_append(first, &parts[i].args, CLI_LINE, own, sizeof own / sizeof *own, &c->arena);
	c->quiet = c->quiet || cli_args_has(first, OPT_quiet);
	words = first->word_count;
	if (read_script(&c->arena, first, &script, &err) || cli_script_check(script.text, script.len, &err))
		return fail_with_hint(c, &script, &err);
	if (read_parts(c, &script, cli_args_has(first, OPT_wrap), parts, &count, &err))
		return fail_with_hint(c, &script, &err);
	first->word_count = words;
	if (cli_filter_parts(c, parts, count, script.command, &err))
		return cli_report_bad_options(c, &err);
	if (c->verbose)
		cli_spec_dump(c, first);
	/* The PBS and LSF commands could not follow or cancel a job on another cluster. */
	if (wrapped ? cli_check_clusters(c, first, &err) : cli_select_candidates(c, parts, count, &err))
		return fail_with_hint(c, &script, &err);
	if (cli_prepare_parts(c, parts, count, &err) || cli_parts_specs(c, parts, count, &err))
		return fail_with_hint(c, &script, &err);
	if (!cli_args_has(first, OPT_wrap))
		warn_of_directives(c, &script);
	rc = add_surroundings(c, first, &script, argc, argv, &parts[0].spec, &err);
	cli_parts_carry(parts, count);
	for (size_t i = 1; i < count && !rc; i++)
		rc = cli_spec_surroundings(c, "sbatch", argc, argv, &parts[i].spec, &err);
	if (rc) {
		return cli_report_refusal(c, &parts[0].spec, err.code, err.text, false);
	}
	return submit(c, first, parts, count, &script);
}
