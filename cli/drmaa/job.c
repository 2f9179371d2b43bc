/* cli/drmaa/job.c: see job.h. */
#include "cli/drmaa/job.h"

#include <fcntl.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <time.h>
#include <unistd.h>

#include "cli/drmaa/date.h"
#include "cli/drmaa/native.h"
#include "cli/drmaa/paths.h"
#include "cli/drmaa/script.h"
#include "cli/drmaa/session.h"
#include "cli/drmaa/warning.h"
#include "cli/submit/option_values.h"
#include "cli/submit/spec.h"
#include "cli/submit/srun_image.h"
#include "cli/submit/submitter.h"
#include "log/os/files.h"
#include "proto/base/map.h"
#include "proto/schema/bytes.h"

enum { DEFAULT_UMASK = 022, STATUS_BYTES_MAX = 1 << 20 };

struct job {
	struct cli *cli;
	struct mu_arena *arena;
	const struct dr_values *values;
	enum dr_compatibility compatibility;
	struct dr_paths paths;
	struct dr_list words; /* the options, as the job's submit line shows them */
	struct cli_args args;
	struct cli_args native; /* those of ARGS that the native specification gives */
	Mu__JobSpec *spec;
	struct mu_buf env;
};

static void job_done(struct job *job)
{
	dr_list_done(&job->words);
	mu_buf_free(&job->env);
}

static bool has_value(const struct job *job, enum dr_attribute attribute, const char *value)
{
	const char *own = dr_scalar(job->values, attribute);

	return own && strcmp(own, value) == 0;
}

/* ---- options ---- */

/* Whether an attribute sets OPTION to VALUE, which the native specification may set too. */
static bool attribute_applies(const struct job *job, int option, const char *value)
{
	const char *native = cli_args_value(&job->native, option);

	if (!native || strcmp(native, value) == 0)
		return true;
	return !dr_follows_slurm_drmaa(
	    job->compatibility,
	    "an attribute overrides --%s of the native specification, but with slurm-drmaa the option wins",
	    mu_options[option].name);
}

static void add_option(struct job *job, int option, const char *value)
{
	if (value && attribute_applies(job, option, value))
		dr_list_printf(&job->words, "--%s=%s", mu_options[option].name, value);
}

static void add_time_limit(struct job *job)
{
	static const enum dr_attribute limits[] = {DR_WCT_HLIMIT, DR_DURATION_HLIMIT};
	int64_t lowest_sec = INT64_MAX, sec = 0;

	for (size_t i = 0; i < sizeof limits / sizeof *limits; i++) {
		const char *text = dr_scalar(job->values, limits[i]);

		if (!text || !dr_duration_parse(text, &sec))
			continue;
		/* slurm-drmaa does not have the other limit. */
		if (limits[i] == DR_WCT_HLIMIT && dr_duration_has_two_parts(text) &&
		    dr_follows_slurm_drmaa(
			job->compatibility,
			"A:B in " DRMAA_WCT_HLIMIT
			" is read as minutes and seconds, but by slurm-drmaa as hours and minutes"))
			sec *= 60;
		lowest_sec = MIN(lowest_sec, sec);
	}
	if (lowest_sec != INT64_MAX)
		add_option(job, OPT_time, mu_arena_printf(job->arena, "%" PRId64, (lowest_sec + 59) / 60));
}

static void add_mail(struct job *job)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf recipients = {0};

	for (char **address = job->values->list[DR_V_EMAIL]; *address; address++)
		if (**address)
			mu_buf_printf(&recipients, "%s%s", recipients.len ? "," : "", *address);
	add_option(job, OPT_mail_user, (const char *)recipients.data);
	if (has_value(job, DR_BLOCK_EMAIL, "1"))
		add_option(job, OPT_mail_type, "NONE");
	else if (recipients.len && !cli_args_has(&job->args, OPT_mail_type))
		add_option(job, OPT_mail_type, "END,FAIL");
}

/* A category is to the template what a script's directives are to the command line of sbatch. Its values always have
 * slurm-drmaa's meaning, because no release gave them another. */
static int read_category(struct job *job, struct mu_err *err)
{
	const char *given = dr_scalar(job->values, DR_JOB_CATEGORY);
	const char *name = given ? given : "default";
	const char *options = dr_session_category(name, job->arena);

	if (!options && strcmp(name, "default") != 0)
		return mu_fail(err, MU_EINVAL,
			       "Unknown " DRMAA_JOB_CATEGORY
			       " \"%.100s\"; add it to job_categories in /etc/slurm_drmaa.conf",
			       name);
	if (!options)
		return 0;
	if (dr_native_read(options, DR_AS_SLURM_DRMAA, CLI_SCRIPT, job->arena, &job->words, &job->args, err))
		return mu_wrap(err, "Job category \"%.100s\"", name);
	return 0;
}

static int read_options(struct job *job, const char *array, struct mu_err *err)
{
	const char *native = dr_scalar(job->values, DR_NATIVE_SPECIFICATION);

	if (read_category(job, err))
		return err->code;
	if (native &&
	    dr_native_read(native, job->compatibility, CLI_LINE, job->arena, &job->words, &job->native, err))
		return mu_wrap(err, DRMAA_NATIVE_SPECIFICATION);
	cli_args_append(&job->args, &job->native, CLI_LINE, NULL, 0, job->arena);
	size_t native_count = job->words.count;

	if (job->paths.dir && !attribute_applies(job, OPT_chdir, job->paths.dir))
		job->paths.dir = job->paths.start_dir = NULL;
	add_option(job, OPT_array, array);
	add_option(job, OPT_job_name, dr_scalar(job->values, DR_JOB_NAME));
	add_option(job, OPT_chdir, job->paths.start_dir);
	add_option(job, OPT_input, job->paths.input);
	add_option(job, OPT_output, job->paths.output);
	add_option(job, OPT_error, job->paths.error);
	if (has_value(job, DR_JS_STATE, DRMAA_SUBMISSION_STATE_HOLD))
		dr_list_add(&job->words, "--hold");
	add_time_limit(job);
	add_mail(job);
	if (cli_args_words(&job->args, MU_SBATCH, CLI_LINE,
			   dr_list_copy(&job->words, job->arena) + native_count,
			   job->words.count - native_count, true, job->arena, err) ||
	    cli_check_option_values(job->cli, &job->args, err))
		return err->code;
	return cli_check_clusters(job->cli, &job->args, err);
}

/* ---- the specification ---- */

/* What the standard's dates leave out is taken from the present, and for the deadline from the start time. */
static void set_dates(struct job *job)
{
	const char *start = dr_scalar(job->values, DR_START_TIME);
	const char *deadline = dr_scalar(job->values, DR_DEADLINE_TIME);
	Mu__JobSpec *spec = job->spec;
	int64_t now_sec = time(NULL), sec = 0;

	if (start && attribute_applies(job, OPT_begin, start) && dr_date_parse(start, now_sec, &sec)) {
		spec->has_begin_usec = 1;
		spec->begin_usec = sec * 1000000;
	}
	if (deadline && attribute_applies(job, OPT_deadline, deadline) &&
	    dr_date_parse(deadline, MAX(now_sec, spec->begin_usec / 1000000), &sec)) {
		spec->has_deadline_usec = 1;
		spec->deadline_usec = sec * 1000000;
	}
}

static void set_command(struct job *job)
{
	const char *command = dr_scalar(job->values, DR_REMOTE_COMMAND), *slash = strrchr(command, '/');
	char **arguments = job->values->list[DR_V_ARGV];
	Mu__JobSpec *spec = job->spec;

	spec->batch = spec->has_command = 1;
	spec->command = mu_bytes_of(command);
	if (!spec->name)
		spec->name = (char *)(slash ? slash + 1 : command);
	while (arguments[spec->n_argv])
		spec->n_argv++;
	spec->argv = mu_arena_alloc(job->arena, (spec->n_argv + 1) * sizeof *spec->argv);
	for (size_t i = 0; i < spec->n_argv; i++)
		spec->argv[i] = mu_bytes_of(arguments[i]);
}

/* umask(2) can read the mask only by changing it, which the program's other threads would see. */
static mode_t read_umask(void)
{
	static const char label[] = "\nUmask:";
	MU_CLEANUP(mu_buf_free) struct mu_buf status = {0};

	if (files_read(AT_FDCWD, "/proc/thread-self/status", 0, STATUS_BYTES_MAX, &status) || !status.len)
		return DEFAULT_UMASK;
	const char *line = strstr((const char *)status.data, label);

	return line ? (mode_t)strtoul(line + strlen(label), NULL, 8) : DEFAULT_UMASK;
}

static int make_spec(struct job *job, struct mu_err *err)
{
	Mu__JobSpec *spec = job->spec;

	if (cli_spec_make(&job->args, job->arena, spec, err) ||
	    cli_spec_hosts(&job->args, false, job->arena, spec, err) ||
	    cli_spec_job(job->cli, &job->args, spec, err) ||
	    cli_image_ask(job->cli, &job->args, &spec->image, &spec->container, err))
		return err->code;
	if (has_value(job, DR_JOIN_FILES, "y") && attribute_applies(job, OPT_error, ""))
		spec->has_std_err = 0;
	set_dates(job);
	set_command(job);
	dr_list_add(&job->words, dr_scalar(job->values, DR_REMOTE_COMMAND));
	return cli_describe_submitter(job->cli, "drmaa", (int)job->words.count,
				      dr_list_copy(&job->words, job->arena), read_umask(), spec, err);
}

/* ---- the environment ---- */

static void add_variable(void *list, const char *name, const char *value)
{
	dr_list_printf(list, "%s=%s", name, value);
}

/* Appends the entries of LIST to OUT. Of several with one name, it takes only the last. */
static void keep_last_values(const struct mu_buf *list, struct mu_buf *out)
{
	MU_CLEANUP(mu_map_clear) struct mu_map last = {0};
	char *first = (char *)list->data;

	for (size_t at = 0; at < list->len; at += strlen(first + at) + 1)
		mu_map_put(&last, first + at, strcspn(first + at, "="), first + at);
	for (size_t at = 0; at < list->len; at += strlen(first + at) + 1)
		if (mu_map_get(&last, first + at, strcspn(first + at, "=")) == first + at)
			mu_buf_add(out, first + at, strlen(first + at) + 1);
}

/* What sbatch would give the job, and then the template's variables, whatever --export says. */
static int make_environment(struct job *job, struct mu_err *err)
{
	MU_CLEANUP(dr_list_done) struct dr_list own = {0};
	MU_CLEANUP(mu_buf_free) struct mu_buf all = {0};
	char here[PATH_MAX];

	for (char **entry = environ; entry && *entry; entry++)
		dr_list_add(&own, *entry);
	if (getcwd(here, sizeof here))
		add_variable(&own, "SLURM_SUBMIT_DIR", here);
	cli_export_options(MU_SBATCH, &job->args, add_variable, &own);
	cli_image_export(job->cli, &job->args, add_variable, &own);
	if (cli_batch_environment(job->cli, &job->args, job->spec->export, dr_list_copy(&own, job->arena),
				  &all, err))
		return err->code;
	for (char **entry = job->values->list[DR_V_ENV]; *entry; entry++)
		mu_buf_add(&all, *entry, strlen(*entry) + 1);
	keep_last_values(&all, &job->env);
	return 0;
}

int dr_job_describe(struct cli *c, const struct dr_values *values, const char *array, Mu__SubmitAsk *ret,
		    struct mu_err *err)
{
	MU_CLEANUP(job_done)
	struct job job = {
	    .cli = c, .arena = &c->arena, .values = values, .compatibility = dr_session_compatibility()};

	if (!dr_scalar(values, DR_REMOTE_COMMAND))
		return mu_fail(err, DRMAA_ERRNO_INVALID_ATTRIBUTE_VALUE,
			       "The template has no command; set " DRMAA_REMOTE_COMMAND);
	job.spec = mu_arena_alloc(job.arena, sizeof *job.spec);
	mu__job_spec__init(job.spec);
	if (dr_paths_read(values, array != NULL, job.compatibility, job.arena, &job.paths, err) ||
	    read_options(&job, array, err) || make_spec(&job, err) || make_environment(&job, err))
		return err->cause == MU_CAUSE_OPTION_CONFLICT ? DRMAA_ERRNO_CONFLICTING_ATTRIBUTE_VALUES
							      : DRMAA_ERRNO_INVALID_ATTRIBUTE_VALUE;
	const char *script = dr_script_make(dr_scalar(values, DR_REMOTE_COMMAND), job.paths.dir, job.spec,
					    &job.env, job.compatibility, job.arena);

	mu__submit_ask__init(ret);
	ret->spec = job.spec;
	ret->spec->has_script_hash = ret->spec->has_env_hash = 1;
	ret->n_blob = 2;
	ret->blob = mu_arena_alloc(job.arena, ret->n_blob * sizeof *ret->blob);
	ret->blob[0] = cli_blob_make(job.arena, script, strlen(script), &ret->spec->script_hash);
	ret->blob[1] = cli_blob_make(job.arena, mu_arena_dup(job.arena, job.env.data, job.env.len),
				     job.env.len, &ret->spec->env_hash);
	ret->token = (char *)cli_args_value(&job.args, OPT_token);
	return 0;
}
