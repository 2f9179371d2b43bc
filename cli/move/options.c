/* See options.h. */
#include "cli/move/options.h"

#include <fnmatch.h>
#include <string.h>
#include <strings.h>

#include "cli/move/environment.h"
#include "cli/move/slurm_version.h"
#include "cli/submit/foreign.h"
#include "cli/submit/spec.h"
#include "cli/submit/srun_image.h"

/* Options whose current value squeue shows, and what it shows without them. */
static const struct {
	int option;
	enum queue_field field;
	const char *unset;
} shown[] = {
    {OPT_job_name, FIELD_NAME, ""},
    {OPT_comment, FIELD_COMMENT, ""},
    {OPT_account, FIELD_ACCOUNT, ""},
    {OPT_partition, FIELD_PARTITION, ""},
    {OPT_qos, FIELD_QOS, ""},
    {OPT_wckey, FIELD_WCKEY, ""},
    {OPT_reservation, FIELD_RESERVATION, ""},
    {OPT_licenses, FIELD_LICENSES, ""},
    {OPT_constraint, FIELD_FEATURES, ""},
    {OPT_prefer, FIELD_PREFER, ""},
    {OPT_nodelist, FIELD_REQUIRED, ""},
    {OPT_exclude, FIELD_EXCLUDED, ""},
    {OPT_time, FIELD_TIME_LIMIT, "NOT_SET"},
    {OPT_time_min, FIELD_TIME_MIN, "0:00"},
    {OPT_nice, FIELD_NICE, "0"},
    {OPT_tmp, FIELD_TMP, "0"},
    {OPT_chdir, FIELD_WORK_DIR, ""},
    {OPT_input, FIELD_STDIN, "/dev/null"},
    {OPT_output, FIELD_STDOUT, ""},
    {OPT_error, FIELD_STDERR, ""},
};
enum { SHOWN = sizeof shown / sizeof *shown };

/* Their effect is in the job's state or its environment. */
static const int spent[] = {OPT_begin, OPT_deadline, OPT_dependency,  OPT_hold,	   OPT_nodefile,
			    OPT_uid,   OPT_gid,	     OPT_export_file, OPT_clusters};

/* ---- the command line, which Slurm stores with spaces between the words and without quotes ---- */

/* Marks in JOINED the bytes of LINE that are the end of a word and equal VALUE. */
static void join_value(const char *line, const char *value, bool *joined)
{
	size_t len = strlen(value);

	for (const char *at = line; strchr(value, ' ') && (at = strstr(at, value)); at++)
		if ((!at[len] || at[len] == ' ') && !joined[at - line]) {
			memset(joined + (at - line), true, len);
			return;
		}
}

/* The text of --wrap, which sbatch puts after a comment and a blank line; "" for other jobs. */
static const char *wrapped_text(const struct queue_job *j, const struct move_source *source,
				struct mu_arena *arena)
{
	const char *gap = *j->field[FIELD_COMMAND] ? NULL : strstr(source->script, "\n\n");

	return gap && gap[2] ? mu_arena_printf(arena, "%.*s", (int)strlen(gap + 3), gap + 2) : "";
}

/* Splits at the spaces that are not within a value that is known from elsewhere. */
static char **split_line(const struct queue_job *j, const struct move_source *source, struct mu_arena *arena,
			 size_t *ret_count)
{
	char *line = mu_arena_strdup(arena, source->line);
	size_t len = strlen(line), count = 1, dir_len = strlen(j->field[FIELD_WORK_DIR]);
	bool *joined = mu_arena_alloc(arena, len + 1);
	char **words = (char **)mu_arena_alloc(arena, (len + 2) * sizeof *words);

	join_value(line, wrapped_text(j, source, arena), joined);
	for (size_t i = 0; i <= SHOWN; i++) {
		const char *value = j->field[i < SHOWN ? shown[i].field : FIELD_COMMAND];
		bool below = strncmp(value, j->field[FIELD_WORK_DIR], dir_len) == 0 && value[dir_len] == '/';

		join_value(line, below && !strstr(line, value) ? value + dir_len + 1 : value, joined);
	}
	words[0] = line;
	for (size_t i = 0; i < len; i++)
		if (line[i] == ' ' && !joined[i]) {
			line[i] = 0;
			words[count++] = line + i + 1;
		}
	*ret_count = count;
	return words;
}

/* A value that was split by mistake leaves a word where the script's name should be. */
static int check_words(const struct move *m, const struct queue_job *j, const struct cli_args *args,
		       struct mu_err *err)
{
	const char *script = args->word_count ? basename(args->words[0]) : "";

	if (strcmp(script, basename(j->field[FIELD_COMMAND])) != 0 || (args->word_count && !*script))
		return mu_fail(err, MU_EINVAL, "sacct does not show how its command line was quoted");
	if (!m->accept_ambiguous &&
	    (args->word_count > 2 || (args->word_count == 2 && strchr(args->words[1], ' '))))
		return mu_fail(
		    err, MU_EINVAL,
		    "sacct does not show how its script's arguments were quoted; see --accept-ambiguous");
	return 0;
}

/* ---- the options of a component ---- */

static const struct mu_buf *job_environment;

static const char *get_variable(const char *name)
{
	return move_environment_get(job_environment, name);
}

static bool is_superseded(int option)
{
	for (size_t i = 0; i < SHOWN; i++)
		if (shown[i].option == option)
			return true;
	for (size_t i = 0; i < sizeof spent / sizeof *spent; i++)
		if (spent[i] == option)
			return true;
	return false;
}

static int check_option(const struct cli_given *given, struct mu_err *err)
{
	int id = given->option->id;

	if (id == OPT_wait)
		return mu_fail(err, MU_EINVAL, "sbatch --wait is waiting for it");
	if (cli_image_option(given->option) ||
	    (id == OPT_distribution && strncasecmp(given->value, "arbitrary", 9) == 0))
		return mu_fail(err, MU_EINVAL, "its option --%s cannot be carried over", given->option->name);
	return 0;
}

int move_options_apply_shown(char *const *field, struct cli_args *args, struct mu_arena *arena,
			     struct mu_err *err)
{
	size_t kept = 0;

	for (size_t i = 0; i < args->count; i++) {
		if (check_option(&args->given[i], err))
			return err->code;
		if (!is_superseded(args->given[i].option->id))
			args->given[kept++] = args->given[i];
	}
	args->count = kept;
	for (size_t i = 0; i < SHOWN; i++) {
		struct cli_given given = {&mu_options[shown[i].option], field[shown[i].field], CLI_LINE};
		bool default_wckey = shown[i].option == OPT_wckey && *given.value == '*';

		if (*given.value && strcmp(given.value, shown[i].unset) != 0 && !default_wckey)
			cli_args_append(args, &(struct cli_args){.given = &given, .count = 1}, CLI_LINE, NULL,
					0, arena);
	}
	cli_args_order(args);
	return 0;
}

/* ---- the files of an array, whose patterns older releases may replace for one record ---- */

/* Whether PATTERN has IDs, such as %j or %4a, and PATH can be the result of replacing them. */
static bool has_replaced_ids(const char *path, const char *pattern)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf glob = {0};
	bool has_ids = false;

	mu_buf_str(&glob, *pattern == '/' ? "" : "*/");
	for (const char *p = pattern; *p; p++) {
		if (*p != '%') {
			mu_buf_printf(&glob, "\\%c", *p);
			continue;
		}
		p += 1 + strspn(p + 1, "0123456789");
		if (!*p)
			return false;
		bool is_id = strchr("Aaj", *p);

		mu_buf_str(&glob, is_id ? "[0-9]*" : "*");
		has_ids = has_ids || is_id;
	}
	return has_ids && fnmatch((char *)glob.data, path, 0) == 0;
}

/* Puts the submitted names back into FIELD, so that each task keeps a file of its own. */
static int restore_patterns(char **field, const struct cli_args *args, struct mu_arena *arena,
			    struct mu_err *err)
{
	static const char no_task[] = "4294967294"; /* for %a, while the tasks share a record */

	for (size_t i = 0; i < SHOWN; i++) {
		int option = shown[i].option;
		char **path = &field[shown[i].field];
		const char *submitted = cli_args_value(args, option);

		if (option != OPT_input && option != OPT_output && option != OPT_error)
			continue;
		if (submitted && has_replaced_ids(*path, submitted))
			*path = mu_arena_strdup(arena, submitted);
		else if (strstr(*path, no_task))
			return mu_fail(err, MU_EINVAL, "squeue does not show the pattern of its --%s",
				       mu_options[option].name);
	}
	return 0;
}

/* ---- reading ---- */

static int add_directives(const char *script, size_t component, struct cli_args *args, struct mu_arena *arena,
			  struct mu_err *err)
{
	struct cli_foreign foreign = {0};
	size_t components;
	int code = cli_script_options(script, strlen(script), args, component, &components, arena, err);

	if (!code && !cli_args_has(args, OPT_ignore_pbs))
		code = cli_foreign_read(script, strlen(script), arena, &foreign, err);
	return code ? code
		    : cli_args_words(args, MU_SBATCH, CLI_SCRIPT, foreign.option, foreign.options, false,
				     arena, err);
}

int move_options_read(const struct move *m, struct cli *c, const struct queue_job *j,
		      const struct move_source *source, struct cli_part **ret, size_t *ret_count,
		      struct mu_err *err)
{
	struct cli_args first = {0};
	struct cli_part *line;
	size_t word_count, on_line, count = 0;
	char **words = split_line(j, source, &c->arena, &word_count);

	if (strcmp(basename(words[0]), "sbatch") != 0)
		return mu_fail(err, MU_EINVAL,
			       "it was not submitted with sbatch, so its options are unknown");
	if (cli_args_words(&first, MU_SBATCH, CLI_LINE, words + 1, word_count - 1, true, &c->arena, err) ||
	    cli_parts_split(c, &first, false, &line, &on_line, err) || check_words(m, j, &line[0].args, err))
		return err->code;
	bool wrapped = cli_args_has(&first, OPT_wrap) || cli_args_has(&line[on_line - 1].args, OPT_wrap);
	struct cli_part *parts = mu_arena_alloc(&c->arena, MU_HET_MAX * sizeof *parts);

	job_environment = &source->environment;
	for (const struct queue_record *r = j->record; r && count < MU_HET_MAX;
	     r = j->tasks ? NULL : r->next) {
		struct cli_args *args = &parts[count].args;

		mu__job_spec__init(&parts[count].spec);
		/* The last options of the command line also apply to the script's further components. */
		cli_args_append(args, &line[count < on_line ? count : on_line - 1].args, CLI_LINE, NULL, 0,
				&c->arena);
		cli_args_environment(args, MU_SBATCH, get_variable, &c->arena);
		if (!wrapped && add_directives(source->script, count, args, &c->arena, err))
			return err->code;
		char **field =
		    (char **)mu_arena_dup(&c->arena, (void *)r->field, QUEUE_FIELDS * sizeof *field);
		bool may_lack_patterns = j->tasks && m->slurm_version < SLURM_KEEPS_FILE_PATTERNS;

		if (may_lack_patterns && restore_patterns(field, args, &c->arena, err))
			return err->code;
		if (move_options_apply_shown(field, args, &c->arena, err))
			return err->code;
		count++;
	}
	parts[0].args.words = line[0].args.words;
	parts[0].args.word_count = line[0].args.word_count;
	*ret = parts;
	*ret_count = count;
	return 0;
}
