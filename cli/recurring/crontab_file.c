/* cli/recurring/crontab_file.c: see crontab_file.h. */
#include "cli/recurring/crontab_file.h"

#include <string.h>
#include <strings.h>

#include "cli/submit/spec.h"
#include "proto/base/map.h"
#include "proto/base/text_file.h"

#define BLANKS " \t"
#define DIRECTIVE "#SCRON"

enum { COMMAND_BYTES_MAX = 16 * 1024 };

struct parser {
	struct mu_arena *arena;
	struct crontab *table;
	struct crontab_entry next; /* has the #SCRON lines since the last entry */
	struct mu_map variables;
	uint32_t line;
};

static void add_warning(struct parser *p, uint32_t line, const char *text)
{
	if (p->table->warning_count < CRONTAB_WARNINGS_MAX)
		p->table->warning[p->table->warning_count++] =
		    mu_arena_printf(p->arena, "line %u: %s", line, text);
}

static size_t name_length(const char *text)
{
	size_t len = strspn(text, "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz_0123456789");

	return *text >= '0' && *text <= '9' ? 0 : len;
}

/* In another letter case, the word is a directive only before an option. */
static bool is_directive(const char *line)
{
	if (strncasecmp(line, DIRECTIVE, strlen(DIRECTIVE)) != 0)
		return false;
	const char *rest = line + strlen(DIRECTIVE);

	return rest[strspn(rest, BLANKS)] == '-' ||
	       (strncmp(line, DIRECTIVE, strlen(DIRECTIVE)) == 0 && strspn(rest, BLANKS));
}

static int refuse_unusable(const struct cli_args *options, struct mu_err *err)
{
	static const int unusable[] = {OPT_array,     OPT_begin,  OPT_clusters, OPT_deadline, OPT_export_file,
				       OPT_gid,	      OPT_help_h, OPT_parsable, OPT_receipt,  OPT_retries,
				       OPT_test_only, OPT_token,  OPT_uid,	OPT_usage,    OPT_version,
				       OPT_wait,      OPT_wrap};

	for (size_t i = 0; i < sizeof unusable / sizeof *unusable; i++)
		if (cli_args_has(options, unusable[i]))
			return mu_fail(err, MU_EINVAL, "--%s cannot be used in a scrontab entry",
				       mu_options[unusable[i]].name);
	if (options->word_count)
		return mu_fail(err, MU_ESYNTAX, "\"%.80s\" is not an option of sbatch", options->words[0]);
	return 0;
}

static int parse_options(struct parser *p, const char *text, struct mu_err *err)
{
	char **words = NULL;
	size_t count = 0;
	int rc = cli_script_words(text, strlen(text), p->arena, &words, &count, err);

	p->next.options.plugins.options = p->table->plugin_options;
	if (!p->next.first_line)
		p->next.first_line = p->line;
	if (!rc)
		rc = cli_args_words(&p->next.options, MU_SBATCH, CLI_SCRIPT, words, count, false, p->arena,
				    err);
	return rc ? rc : refuse_unusable(&p->next.options, err);
}

/* These variables have an effect in a table of cron(8), from which lines are often copied. */
static void warn_cron_variable(struct parser *p, const char *line)
{
	static const char *const advice[][2] = {
	    {"CRON_TZ", "CRON_TZ has no effect; times are in the controller's zone"},
	    {"MAILTO", "MAILTO has no effect; use #SCRON --mail-user and --mail-type"},
	    {"PATH", "PATH is not set in the job's environment; set it in the command"},
	    {"SHELL", "SHELL has no effect; commands run in /bin/sh"}};
	size_t len = name_length(line);

	for (size_t i = 0; i < sizeof advice / sizeof *advice; i++)
		if (strlen(advice[i][0]) == len && strncmp(line, advice[i][0], len) == 0)
			add_warning(p, p->line, advice[i][1]);
}

/* The value is one shell word, or else the rest of the line as it stands. */
static int parse_variable(struct parser *p, const char *line, struct mu_err *err)
{
	const char *value = strchr(line, '=') + 1;
	char **words = NULL;
	size_t count = 0;

	warn_cron_variable(p, line);
	value += strspn(value, BLANKS);
	if ((*value == '"' || *value == '\'' || strstr(value, " #")) &&
	    cli_script_words(value, strlen(value), p->arena, &words, &count, err))
		return MU_ESYNTAX;
	mu_map_put(&p->variables, line, name_length(line), count == 1 ? words[0] : (char *)value);
	return 0;
}

/* Replaces $NAME and ${NAME} where the table defines NAME. The shell sees the others. */
static int expand(const struct parser *p, const char *text, struct mu_buf *out, struct mu_err *err)
{
	while (*text && out->len <= COMMAND_BYTES_MAX) {
		bool braces = text[0] == '$' && text[1] == '{';
		const char *name = text + 1 + braces;
		size_t len = *text == '$' ? name_length(name) : 0;
		const char *value = len ? mu_map_get(&p->variables, name, len) : NULL;

		if (value && braces && name[len] != '}')
			return mu_fail(err, MU_ESYNTAX, "the variable %.*s can be used only as $%.*s",
				       (int)len, name, (int)len, name);
		if (value) {
			mu_buf_str(out, value);
			text = name + len + braces;
		} else {
			len = *text == '\\' && text[1] ? 2 : 1;
			mu_buf_add(out, text, len);
			text += len;
		}
	}
	if (out->len > COMMAND_BYTES_MAX)
		return mu_fail(err, MU_ELIMIT, "the command is longer than %d bytes; put it in a script",
			       COMMAND_BYTES_MAX);
	return 0;
}

static int parse_entry(struct parser *p, const char *line, struct mu_err *err)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf command = {0};
	struct mu_cron cron;
	const char *end = NULL;

	if (mu_cron_parse(line, &cron, &end, err) || expand(p, end + strspn(end, BLANKS), &command, err))
		return MU_ESYNTAX;
	if (!command.len)
		return mu_fail(err, MU_ESYNTAX, "the command is missing after \"%.80s\"", line);
	if (p->table->count == MU_CRON_ENTRIES_MAX)
		return mu_fail(err, MU_ELIMIT, "a table can have at most %d entries", MU_CRON_ENTRIES_MAX);
	p->next.schedule = mu_arena_printf(p->arena, "%.*s", (int)(end - line), line);
	for (char *tab; (tab = strchr(p->next.schedule, '\t'));)
		*tab = ' ';
	p->next.command = mu_arena_printf(p->arena, "%.*s", (int)command.len, (char *)command.data);
	p->next.last_line = p->line;
	if (!p->next.first_line)
		p->next.first_line = p->line;
	p->table->entry[p->table->count++] = p->next;
	p->next = (struct crontab_entry){0};
	return 0;
}

static int parse_line(struct parser *p, char *line, struct mu_err *err)
{
	line += strspn(line, BLANKS);
	for (size_t len = strlen(line); len && strchr(BLANKS, line[len - 1]); len--)
		line[len - 1] = 0;
	size_t name = name_length(line);

	if (is_directive(line))
		return parse_options(p, line + strlen(DIRECTIVE), err);
	if (strncmp(line, "#SBATCH", strlen("#SBATCH")) == 0)
		add_warning(p, p->line, "#SBATCH is a comment here; use #SCRON");
	if (!*line || *line == '#')
		return 0;
	if (name && line[name + strspn(line + name, BLANKS)] == '=')
		return parse_variable(p, line, err);
	return parse_entry(p, line, err);
}

static int parse_lines(struct parser *p, struct mu_err *err)
{
	char *rest = mu_arena_strdup(p->arena, p->table->text);

	for (char *line; (line = strsep(&rest, "\n"));) {
		p->line++;
		int rc = parse_line(p, line, err);

		if (!rc)
			continue;
		const char *odd = mu_text_confusable(line, strlen(line));

		mu_wrap(err, "line %u%s%s", p->line, odd ? ", which contains " : "", odd ? odd : "");
		return rc;
	}
	if (p->next.first_line)
		add_warning(p, p->next.first_line, "#SCRON has no effect, because no entry follows it");
	return 0;
}

int crontab_parse(const char *name, const char *data, size_t len, struct mu_arena *arena, struct crontab *ret,
		  struct mu_err *err)
{
	struct parser p = {.arena = arena, .table = ret};
	int rc = mu_text_clean(name, data, len, arena, &ret->text, err);

	if (rc)
		return rc;
	if (*ret->text && ret->text[strlen(ret->text) - 1] != '\n')
		ret->text = mu_arena_printf(arena, "%s\n", ret->text);
	if (strlen(ret->text) > MU_CRON_TABLE_BYTES_MAX)
		return mu_fail(err, MU_ELIMIT, "%s has %zu bytes; a table can have at most %d", name,
			       strlen(ret->text), MU_CRON_TABLE_BYTES_MAX);
	ret->count = ret->warning_count = 0;
	rc = parse_lines(&p, err);
	mu_map_clear(&p.variables);
	return rc;
}
