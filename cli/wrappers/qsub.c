/* qsub: submits a PBS job. Slurm's qsub is the model; tests/compat/cases/pbs.txt records its answers. */
#include "cli/wrappers/qsub.h"

#include <inttypes.h>
#include <limits.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "cli/client/message.h"
#include "cli/submit/salloc.h"
#include "cli/format/array.h"
#include "cli/wrappers/jobs.h"
#include "cli/wrappers/pbs_resources.h"
#include "proto/value/foreign_variables.h"

enum { EXIT_USAGE = 2 };

struct qsub {
	struct wrapper_job job;
	struct pbs_resources resources;
	const char *output, *error, *join, *shell;
	struct wrapper_list variables;
	bool all_variables, is_array, interactive, silent;
};

static struct qsub *qsub_of(struct wrapper_job *job)
{
	return (struct qsub *)job;
}

static int read_yes_or_no(const char *value, bool *ret, struct mu_err *err)
{
	if (strcmp(value, "y") != 0 && strcmp(value, "n") != 0)
		return mu_fail(err, MU_EINVAL, "the value must be y or n, not \"%.80s\"", value);
	*ret = *value == 'y';
	return 0;
}

/* PBS writes [[[[CC]YY]MM]DD]hhmm[.SS]. Other forms are those of sbatch --begin. */
static int set_begin(struct wrapper_job *job, char *value, struct mu_err *err)
{
	size_t digits = strspn(value, "0123456789");

	if (value[digits] && value[digits] != '.') {
		wrapper_add(job, "--begin=%s", value);
		return 0;
	}
	if (digits < 4 || digits > 12 || digits % 2)
		return mu_fail(err, MU_EINVAL, "\"%.80s\" is not [[[[CC]YY]MM]DD]hhmm[.SS]", value);
	wrapper_add(job, "--begin=%s",
		    wrapper_next_date(job->arena, mu_arena_printf(job->arena, "%.*s", (int)digits, value),
				      value[digits] ? value + digits + 1 : "00"));
	return 0;
}

/* cli_qsub looks at the command line's -b before the script is read. */
static int set_binary(struct wrapper_job *job, char *value, struct mu_err *err)
{
	bool binary;

	return read_yes_or_no(value, &binary, err);
}

static int set_rerun(struct wrapper_job *job, char *value, struct mu_err *err)
{
	bool rerun = false;

	if (read_yes_or_no(value, &rerun, err))
		return err->code;
	wrapper_add(job, rerun ? "--requeue" : "--no-requeue");
	return 0;
}

/* [HOST:]PATH, as a file name pattern of sbatch. */
static int read_path(struct wrapper_job *job, const char *path, const char **ret, struct mu_err *err)
{
	static const char *const names[][2] = {{"$PBS_JOBID", "%j"},   {"${PBS_JOBID}", "%j"},
					       {"$PBS_JOBNAME", "%x"}, {"${PBS_JOBNAME}", "%x"},
					       {"$PBS_ARRAYID", "%a"}, {"${PBS_ARRAYID}", "%a"},
					       {"^array_index^", "%a"}};
	struct mu_buf pattern MU_CLEANUP(mu_buf_free) = {0};
	const char *after_host = path + strcspn(path, ":/");

	if (strchr(path, '\\'))
		return mu_fail(err, MU_EINVAL, "the path %.200s has a backslash; choose another name", path);
	if (strncmp(after_host, ":/", 2) == 0)
		path = after_host + 1;
	while (*path) {
		size_t i = 0, count = sizeof names / sizeof *names;

		while (i < count && strncmp(path, names[i][0], strlen(names[i][0])) != 0)
			i++;
		if (i == count) {
			mu_buf_add(&pattern, path++, 1);
			continue;
		}
		mu_buf_str(&pattern, names[i][1]);
		path += strlen(names[i][0]);
	}
	*ret = mu_arena_strdup(job->arena, (char *)pattern.data);
	return 0;
}

static int set_output(struct wrapper_job *job, char *value, struct mu_err *err)
{
	return read_path(job, value, &qsub_of(job)->output, err);
}

static int set_error(struct wrapper_job *job, char *value, struct mu_err *err)
{
	return read_path(job, value, &qsub_of(job)->error, err);
}

static int set_join(struct wrapper_job *job, char *value, struct mu_err *err)
{
	if (strcmp(value, "oe") != 0 && strcmp(value, "eo") != 0 && strcmp(value, "n") != 0)
		return mu_fail(err, MU_EINVAL, "the value must be oe, eo or n, not \"%.80s\"", value);
	qsub_of(job)->join = *value == 'n' ? NULL : value;
	return 0;
}

static int set_array(struct wrapper_job *job, char *value, struct mu_err *err)
{
	qsub_of(job)->is_array = true;
	wrapper_add(job, "--array=%s", value);
	return 0;
}

static int set_resources(struct wrapper_job *job, char *value, struct mu_err *err)
{
	return pbs_resources_read(job, &qsub_of(job)->resources, value, err);
}

static int set_mail(struct wrapper_job *job, char *letters, struct mu_err *err)
{
	const char *types = NULL;

	if (letters[strspn(letters, "abe")] && strcmp(letters, "n") != 0)
		return mu_fail(err, MU_EINVAL, "the value must be n or consist of a, b and e, not \"%.80s\"",
			       letters);
	if (strchr(letters, 'b'))
		types = "BEGIN";
	if (strchr(letters, 'e'))
		types = wrapper_join(job->arena, types, ",", "END");
	if (strchr(letters, 'a'))
		types = wrapper_join(job->arena, types, ",", "FAIL");
	wrapper_add(job, "--mail-type=%s", types ? types : "NONE");
	return 0;
}

static int set_threads(struct wrapper_job *job, char *value, struct mu_err *err)
{
	if (strncmp(value, "shm ", 4) != 0)
		return mu_fail(err, MU_EINVAL, "\"%.80s\" is not supported; use -pe shm COUNT", value);
	return wrapper_count("the count", value + 4, 1, &qsub_of(job)->resources.cpus, err);
}

/* QUEUE[@SERVER] */
static int set_queue(struct wrapper_job *job, char *value, struct mu_err *err)
{
	value[strcspn(value, "@")] = 0;
	if (*value)
		wrapper_add(job, "--partition=%s", value);
	return 0;
}

static int set_shell(struct wrapper_job *job, char *value, struct mu_err *err)
{
	if (*value != '/' || strpbrk(value, "@,\n"))
		return mu_fail(err, MU_EINVAL, "\"%.80s\" is not the absolute path of one shell", value);
	qsub_of(job)->shell = value;
	return 0;
}

static int set_variables(struct wrapper_job *job, char *value, struct mu_err *err)
{
	wrapper_append(job->arena, &qsub_of(job)->variables, ",", value);
	return 0;
}

WRAPPER_SWITCH(set_all_variables, qsub_of(job)->all_variables)
WRAPPER_SWITCH(set_interactive, qsub_of(job)->interactive)
WRAPPER_SWITCH(set_silent, qsub_of(job)->silent)

/* TYPE:JOB[:JOB...], which is appended to *LIST in sbatch's form. */
static int read_dependency(struct mu_arena *arena, char *text, struct wrapper_list *list, struct mu_err *err)
{
	static const char *const types[][2] = {{"after", "after"},
					       {"afterok", "afterok"},
					       {"afternotok", "afternotok"},
					       {"afterany", "afterany"},
					       {"afterstartarray", "after"},
					       {"afterokarray", "afterok"},
					       {"afteranyarray", "afterany"},
					       {"afternotokarray", "afternotok"}};
	const char *type = strsep(&text, ":"), *result = NULL;

	for (size_t i = 0; i < sizeof types / sizeof *types; i++)
		if (strcmp(type, types[i][0]) == 0)
			result = types[i][1];
	if (!result || !text)
		return mu_fail(
		    err, MU_EINVAL,
		    "the dependency \"%.80s\" is not supported; use after, afterok, afternotok or afterany "
		    "with job IDs",
		    type);
	wrapper_append(arena, list, ",", result);
	for (const char *word; (word = strsep(&text, ":"));) {
		struct cli_job_id id;

		if (wrapper_id_parse(arena, word, &id, err))
			return err->code;
		wrapper_append(arena, list, ":", cli_job_id_text(arena, &id));
	}
	return 0;
}

static int set_attribute(struct wrapper_job *job, char *item, struct mu_err *err)
{
	char *value, *end;

	if ((value = wrapper_value_of(item, "group_list"))) {
		wrapper_add(job, "--account=%s", value);
	} else if (strcasecmp(item, "block=true") == 0) {
		wrapper_add(job, "--wait");
	} else if ((value = wrapper_value_of(item, "umask"))) {
		unsigned long mask = strtoul(value, &end, 8);

		if (end == value || *end || mask > 0777)
			return mu_fail(err, MU_EINVAL, "umask must be octal, not \"%.80s\"", value);
		job->script.has_umask = true;
		job->script.umask = (unsigned)mask;
	} else {
		return mu_fail(err, MU_EINVAL,
			       "the attribute \"%.80s\" is not supported; there are depend, group_list, "
			       "umask and block=true",
			       item);
	}
	return 0;
}

/* Commas separate the attributes, and also the conditions of depend. */
static int set_attributes(struct wrapper_job *job, char *list, struct mu_err *err)
{
	struct wrapper_list dependency = {0};

	for (char *item; (item = strsep(&list, ","));) {
		char *condition =
		    dependency.text && !strchr(item, '=') ? item : wrapper_value_of(item, "depend");

		if (condition ? read_dependency(job->arena, condition, &dependency, err)
			      : set_attribute(job, item, err))
			return err->code;
	}
	if (dependency.text)
		wrapper_add(job, "--dependency=%s", dependency.text);
	return 0;
}

static const struct wrapper_option options[] = {
#include "cli/submit/pbs_options.def"
    {0},
};

static const struct wrapper_syntax syntax = {
    .options = options,
    .operands = "[SCRIPT [ARGUMENT...]]",
    .manual = "muster-pbs",
    .remedy = "remove it, or put the matching option of sbatch in an #SBATCH line",
    .attaches_letters = true,
};

/* KIND is 'o' or 'e'. A directory gets a file with the default name. */
static const char *file_pattern(const struct qsub *q, const char *given, char kind)
{
	const char *name = mu_arena_printf(q->job.arena, "%%x.%c%s", kind, q->is_array ? "%A.%a" : "%j");

	return given ? wrapper_file_in(q->job.arena, given, name) : name;
}

static void add_files(struct qsub *q)
{
	const char *output = file_pattern(q, q->output, 'o'), *error = file_pattern(q, q->error, 'e');
	bool joins_into_error = q->join && *q->join == 'e' && q->error;

	wrapper_add(&q->job, "--output=%s", joins_into_error ? error : output);
	if (!q->join)
		wrapper_add(&q->job, "--error=%s", error);
}

static void add_variables(struct qsub *q)
{
	static const char *const copied[] = {"HOME", "LANG", "LOGNAME", "MAIL", "PATH", "SHELL", "TZ"};
	struct wrapper_job *job = &q->job;
	char host[HOST_NAME_MAX + 1] = "", directory[PATH_MAX];

	for (size_t i = 0; i < sizeof copied / sizeof *copied; i++)
		wrapper_set_variable(job, mu_arena_printf(job->arena, "PBS_O_%s", copied[i]),
				     getenv(copied[i]));
	gethostname(host, sizeof host - 1);
	wrapper_set_variable(job, "PBS_O_HOST", host);
	wrapper_set_variable(job, "PBS_O_WORKDIR", getcwd(directory, sizeof directory));
	wrapper_set_variable(job, "PBS_ENVIRONMENT", q->interactive ? "PBS_INTERACTIVE" : "PBS_BATCH");
	wrapper_set_variable(job, MU_FOREIGN_VARIABLES, q->interactive ? NULL : MU_FOREIGN_PBS);
	if (q->variables.text && !q->interactive)
		wrapper_add(job, "--export=%s%s", q->all_variables ? "ALL," : "", q->variables.text);
}

static void print_id(void *arg, uint32_t id)
{
	const struct qsub *q = arg;

	if (!q->silent)
		fprintf(q->job.cli->out, "%" PRIu32 "\n", id);
}

/* Returns the script's arguments in *RET_ARGUMENTS. */
static int find_script(struct qsub *q, const struct wrapper_args *args, char ***ret_arguments,
		       struct mu_err *err)
{
	const char *binary = wrapper_value(args, "b"), *first = args->operands[0];
	bool is_stdin = !first || strcmp(first, "-") == 0;

	*ret_arguments = args->operands + args->operand_count;
	q->job.script.name = is_stdin ? "STDIN" : basename(first);
	if (!first && wrapper_value(args, "I"))
		return 0;
	if (first && binary && strcmp(binary, "y") == 0) {
		q->job.script.name =
		    basename(mu_arena_printf(q->job.arena, "%.*s", (int)strcspn(first, " \t\n"), first));
		wrapper_command_script(&q->job, args->operands);
		return 0;
	}
	if (first)
		*ret_arguments = args->operands + 1;
	return wrapper_read_script(&q->job, is_stdin ? NULL : first, err);
}

int cli_qsub(struct cli *c, int argc, char **argv)
{
	struct qsub q = {.job = {.cli = c, .arena = &c->arena, .script = {.accepted = print_id, .arg = &q}}};
	const char *login_shell = getenv("SHELL");
	struct wrapper_args args;
	struct mu_err err = {0};
	char **arguments;
	int rc = wrapper_parse(&syntax, argv, (size_t)argc, &c->arena, &args, &err);

	if (!rc && args.help)
		return wrapper_help(c, &syntax);
	q.shell = login_shell && *login_shell == '/' ? login_shell : "/bin/sh";
	if (rc || find_script(&q, &args, &arguments, &err) ||
	    wrapper_translate(&q.job, &syntax, "#PBS", &args, &err)) {
		cli_error(c, "%s", err.text);
		return err.code == MU_ESYNTAX ? EXIT_USAGE : 1;
	}
	pbs_resources_finish(&q.job, &q.resources);
	add_variables(&q);
	if (q.interactive && q.variables.text) {
		cli_error(c, "option -v is not supported with -I; set the variables before qsub");
		return EXIT_USAGE;
	}
	if (q.interactive) {
		c->command = MU_SALLOC;
		return cli_salloc(c, (int)q.job.options.count, q.job.options.word);
	}
	add_files(&q);
	return wrapper_submit(&q.job, q.shell, arguments);
}
