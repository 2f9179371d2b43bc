/* bsub: submits an LSF job, as IBM's command reference for LSF 10.1 describes it. */
#include "cli/wrappers/bsub.h"

#include <inttypes.h>
#include <limits.h>
#include <string.h>
#include <sys/param.h>
#include <sys/stat.h>
#include <unistd.h>

#include "cli/client/message.h"
#include "cli/wrappers/jobs.h"
#include "cli/wrappers/lsf_dependency.h"
#include "cli/wrappers/lsf_resources.h"
#include "proto/value/foreign_variables.h"

enum { DEFAULT_NAME_MAX = 200 };

struct file {
	const char *path;
	bool appends;
};

struct bsub {
	struct wrapper_job job;
	struct lsf_resources resources;
	struct file input, output, error;
	const char *queues, *array;
	char *dependency;
	bool mail_at_start, mail_at_end, waits, accepted;
};

static struct bsub *bsub_of(struct wrapper_job *job)
{
	return (struct bsub *)job;
}

/* [[[YEAR:]MONTH:]DAY:]HOUR:MINUTE */
static int set_begin(struct wrapper_job *job, char *value, struct mu_err *err)
{
	char *rest = mu_arena_strdup(job->arena, value);
	struct wrapper_list digits = {0};
	int64_t number;
	int rc = 0;

	for (const char *part; !rc && (part = strsep(&rest, ":"));) {
		rc = wrapper_count("the time", part, 0, &number, err);
		if (!rc)
			wrapper_append(job->arena, &digits, "",
				       mu_arena_printf(job->arena, "%02" PRId64, number));
	}
	if (rc || !strchr(value, ':') || digits.len > 12 || digits.len % 2)
		return mu_fail(err, MU_EINVAL, "\"%.80s\" is not [[[YEAR:]MONTH:]DAY:]HOUR:MINUTE", value);
	wrapper_add(job, "--begin=%s", wrapper_next_date(job->arena, digits.text, "00"));
	return 0;
}

/* [HOURS:]MINUTES */
static int set_run_limit(struct wrapper_job *job, char *value, struct mu_err *err)
{
	char *rest = mu_arena_strdup(job->arena, value);
	const char *first = strsep(&rest, ":");
	int64_t hours = 0, minutes = 0;

	if ((rest && wrapper_count("hours", first, 0, &hours, err)) ||
	    wrapper_count("minutes", rest ? rest : first, 0, &minutes, err) || hours + minutes == 0)
		return mu_fail(err, MU_EINVAL, "\"%.80s\" is not [HOURS:]MINUTES, of at least one minute",
			       value);
	wrapper_add(job, "--time=%" PRId64, hours * 60 + minutes);
	return 0;
}

static int set_directory(struct wrapper_job *job, char *value, struct mu_err *err)
{
	if (strstr(value, "%J") || strstr(value, "%I"))
		return mu_fail(err, MU_EINVAL,
			       "%%J and %%I are not supported in %.200s; change directory in the script",
			       value);
	wrapper_add(job, "--chdir=%s", value);
	return 0;
}

static int set_file(struct file *file, const char *path, bool appends, struct mu_err *err)
{
	if (strchr(path, '\\'))
		return mu_fail(err, MU_EINVAL, "the path %.200s has a backslash; choose another name", path);
	*file = (struct file){path, appends};
	return 0;
}

static int set_input(struct wrapper_job *job, char *value, struct mu_err *err)
{
	return set_file(&bsub_of(job)->input, value, false, err);
}

static int set_output(struct wrapper_job *job, char *value, struct mu_err *err)
{
	return set_file(&bsub_of(job)->output, value, true, err);
}

static int set_new_output(struct wrapper_job *job, char *value, struct mu_err *err)
{
	return set_file(&bsub_of(job)->output, value, false, err);
}

static int set_error(struct wrapper_job *job, char *value, struct mu_err *err)
{
	return set_file(&bsub_of(job)->error, value, true, err);
}

static int set_new_error(struct wrapper_job *job, char *value, struct mu_err *err)
{
	return set_file(&bsub_of(job)->error, value, false, err);
}

/* NAME, or NAME[INDEXES][%LIMIT] for an array. */
static int set_name(struct wrapper_job *job, char *value, struct mu_err *err)
{
	const char *open = strchr(value, '[');

	bsub_of(job)->array = NULL;
	if (open) {
		int len = (int)strspn(open + 1, "0123456789,-:");
		const char *close = open + 1 + len;

		if (!len || *close != ']' || (close[1] && close[1] != '%'))
			return mu_fail(err, MU_EINVAL,
				       "\"%.80s\" is not an array; write NAME[1-9] or NAME[1-9]%%2", value);
		bsub_of(job)->array = mu_arena_printf(job->arena, "%.*s%s", len, open + 1, close + 1);
	}
	if (open != value)
		wrapper_add(job, "--job-name=%.*s", (int)strcspn(value, "["), value);
	return 0;
}

/* Returns the blank-separated WORDS with commas between them, and their number. */
static int64_t join_words(struct mu_arena *arena, char *words, const char **ret)
{
	struct wrapper_list list = {0};
	int64_t count = 0;

	for (const char *word; (word = strsep(&words, " \t"));) {
		if (*word) {
			wrapper_append(arena, &list, ",", word);
			count++;
		}
	}
	*ret = list.text;
	return count;
}

static int set_queues(struct wrapper_job *job, char *value, struct mu_err *err)
{
	if (!join_words(job->arena, value, &bsub_of(job)->queues))
		return mu_fail(err, MU_EINVAL, "no queue is named");
	return 0;
}

static int set_hosts(struct wrapper_job *job, char *value, struct mu_err *err)
{
	struct lsf_resources *r = &bsub_of(job)->resources;

	if (strpbrk(value, "+![,"))
		return mu_fail(err, MU_EINVAL,
			       "\"%.80s\" is not supported; list plain host names with blanks", value);
	r->host_count = join_words(job->arena, value, &r->hosts);
	return 0;
}

/* Like sbatch, takes MAX of MIN,MAX. */
static int set_slots(struct wrapper_job *job, char *value, struct mu_err *err)
{
	const char *least = strsep(&value, ",");
	int64_t *slots = &bsub_of(job)->resources.slots;

	if (wrapper_count("the number of slots", least, 1, slots, err))
		return err->code;
	return value ? wrapper_count("the maximum", value, *slots, slots, err) : 0;
}

static int set_memory_limit(struct wrapper_job *job, char *value, struct mu_err *err)
{
	return lsf_read_memory_limit(job, &bsub_of(job)->resources, value, err);
}

static int set_requirement(struct wrapper_job *job, char *value, struct mu_err *err)
{
	return lsf_read_requirement(job, &bsub_of(job)->resources, value, err);
}

static int set_gpus(struct wrapper_job *job, char *value, struct mu_err *err)
{
	return lsf_read_gpus(&bsub_of(job)->resources, value, err);
}

/* Only the last one is translated: an overridden one may name jobs that do not exist. */
static int set_dependency(struct wrapper_job *job, char *value, struct mu_err *err)
{
	bsub_of(job)->dependency = value;
	return 0;
}

WRAPPER_SWITCH(set_mail_at_start, bsub_of(job)->mail_at_start)
WRAPPER_SWITCH(set_mail_at_end, bsub_of(job)->mail_at_end)
WRAPPER_SWITCH(set_wait, bsub_of(job)->waits)

static const struct wrapper_option options[] = {
#include "cli/submit/lsf_options.def"
    {0},
};

static const struct wrapper_syntax syntax = {
    .options = options,
    .operands = "[COMMAND [ARGUMENT...]]",
    .manual = "muster-lsf",
    .remedy = "remove it, or put the matching option of sbatch in an #SBATCH line",
    .stops_at_operand = true,
};

/* %J is the ID of the job or of its array, and %I the index, which is 0 outside arrays. */
static void add_file(struct bsub *b, const char *option, const char *path, const char *name_in_directory)
{
	struct mu_buf pattern MU_CLEANUP(mu_buf_free) = {0};

	if (!path)
		return;
	if (name_in_directory)
		path = wrapper_file_in(b->job.arena, path, name_in_directory);
	for (const char *p = path; *p; p++) {
		if (*p != '%') {
			mu_buf_add(&pattern, p, 1);
		} else if (p[1] == 'J') {
			mu_buf_str(&pattern, b->array ? "%A" : "%j");
			p++;
		} else if (p[1] == 'I') {
			mu_buf_str(&pattern, b->array ? "%a" : "0");
			p++;
		} else {
			mu_buf_str(&pattern, "%%");
		}
	}
	wrapper_add(&b->job, "--%s=%s", option, (char *)pattern.data);
}

static int finish_options(struct bsub *b, struct mu_err *err)
{
	struct mu_buf dependency MU_CLEANUP(mu_buf_free) = {0};
	struct wrapper_job *job = &b->job;
	const char *mail = b->mail_at_start ? "BEGIN" : NULL;
	char directory[PATH_MAX];

	if (b->dependency && lsf_dependency(job->cli, b->dependency, &dependency, err))
		return mu_wrap(err, "option -w");
	if (b->dependency)
		wrapper_add(job, "--dependency=%s", (char *)dependency.data);
	if (b->queues)
		wrapper_add(job, "--partition=%s", b->queues);
	if (b->array)
		wrapper_add(job, "--array=%s", b->array);
	if (b->mail_at_end)
		mail = wrapper_join(job->arena, mail, ",", "END,FAIL");
	if (mail)
		wrapper_add(job, "--mail-type=%s", mail);
	if (b->waits)
		wrapper_add(job, "--wait");
	lsf_resources_finish(job, &b->resources);
	add_file(b, "input", b->input.path, NULL);
	add_file(b, "output", b->output.path, b->array ? "%J.%I.out" : "%J.out");
	add_file(b, "error", b->error.path, b->array ? "%J.%I.err" : "%J.err");
	/* One mode holds for both files. Appending loses nothing. */
	if (b->output.path || b->error.path)
		wrapper_add(job, "--open-mode=%s",
			    b->output.appends || b->error.appends ? "append" : "truncate");
	wrapper_set_variable(job, "LS_SUBCWD", getcwd(directory, sizeof directory));
	wrapper_set_variable(job, "LSB_OUTPUTFILE", b->output.path);
	wrapper_set_variable(job, "LSB_ERRORFILE", b->error.path);
	wrapper_set_variable(job, MU_FOREIGN_VARIABLES, MU_FOREIGN_LSF);
	return 0;
}

static void announce(void *arg, uint32_t id)
{
	struct bsub *b = arg;
	struct cli *c = b->job.cli;
	struct cli_job_id named = {.job = id};
	struct wrapper_filter filter = {.id = &named, .ids = 1, .finished = true};
	struct wrapper_jobs jobs;
	const char *queue = b->queues;

	b->accepted = true;
	/* The job exists, so its ID is printed even if this question fails. */
	if (!queue && !wrapper_jobs_load(c, &filter, &jobs, &(struct mu_err){0}) && jobs.count)
		queue = jobs.row[0]->partition;
	fprintf(c->out, "Job <%" PRIu32 "> is submitted to %squeue <%s>.\n", id, b->queues ? "" : "default ",
		queue ? queue : "");
	fflush(c->out);
	if (b->waits)
		cli_message(c, "<<Waiting for dispatch ...>>\n");
}

/* Whether PATH is a file with directives, which would be lost if it were run as a command. */
static bool is_job_script(const char *path)
{
	char start[1 << 16];
	struct stat status;

	if (stat(path, &status) || !S_ISREG(status.st_mode))
		return false;
	FILE *file = fopen(path, "re");

	if (!file)
		return false;
	size_t len = fread(start, 1, sizeof start - 1, file);

	fclose(file);
	start[len] = 0;
	return strlen(start) == len && (strncmp(start, "#BSUB", 5) == 0 || strstr(start, "\n#BSUB"));
}

/* Returns the script's arguments in *RET_ARGUMENTS. */
static int find_script(struct bsub *b, const struct wrapper_args *args, char ***ret_arguments,
		       struct mu_err *err)
{
	char **words = args->operands;
	const char *name = NULL;

	*ret_arguments = words + args->operand_count;
	for (size_t i = 0; words[i] && (!name || strlen(name) < DEFAULT_NAME_MAX); i++)
		name = wrapper_join(b->job.arena, name, " ", words[i]);
	if (!name)
		name = "STDIN";
	b->job.script.name =
	    mu_arena_printf(b->job.arena, "%.*s", (int)MIN(strcspn(name, "\t\n"), DEFAULT_NAME_MAX), name);
	if (!words[0])
		return wrapper_read_script(&b->job, NULL, err);
	if (!is_job_script(words[0])) {
		wrapper_command_script(&b->job, words);
		return 0;
	}
	*ret_arguments = words + 1;
	return wrapper_read_script(&b->job, words[0], err);
}

int cli_bsub(struct cli *c, int argc, char **argv)
{
	struct bsub b = {.job = {.cli = c, .arena = &c->arena, .script = {.accepted = announce, .arg = &b}}};
	struct wrapper_args args;
	struct mu_err err = {0};
	char **arguments;
	int rc = wrapper_parse(&syntax, argv, (size_t)argc, &c->arena, &args, &err);

	if (!rc && args.help)
		return wrapper_help(c, &syntax);
	if (rc || find_script(&b, &args, &arguments, &err) ||
	    wrapper_translate(&b.job, &syntax, "#BSUB", &args, &err) || finish_options(&b, &err)) {
		cli_error(c, "%s. Job not submitted.", err.text);
		return LSF_EXIT_FAILURE;
	}
	rc = wrapper_submit(&b.job, "/bin/sh", arguments);
	if (!b.accepted)
		return LSF_EXIT_FAILURE;
	if (b.waits)
		cli_message(c, "<<Job is finished>>\n");
	return rc;
}
