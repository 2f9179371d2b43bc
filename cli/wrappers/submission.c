/* See submission.h. */
#include "cli/wrappers/submission.h"

#include <assert.h>
#include <ctype.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#include "cli/client/conf.h"
#include "cli/client/message.h"
#include "cli/submit/spec.h"
#include "log/os/files.h"
#include "proto/base/text_file.h"

static void push(struct wrapper_words *list, const char *word, struct mu_arena *arena)
{
	if (list->count + 1 >= list->capacity) {
		list->capacity = 2 * list->capacity + 16;
		char **larger = mu_arena_alloc(arena, list->capacity * sizeof *larger);

		if (list->count)
			memcpy(larger, list->word, list->count * sizeof *larger);
		list->word = larger;
	}
	list->word[list->count++] = mu_arena_strdup(arena, word);
}

void wrapper_add(struct wrapper_job *job, const char *format, ...)
{
	va_list args;
	char *word;

	va_start(args, format);
	int len = vasprintf(&word, format, args);
	va_end(args);
	if (len < 0)
		abort();
	push(&job->options, word, job->arena);
	free(word);
}

void wrapper_set_variable(struct wrapper_job *job, const char *name, const char *value)
{
	if (!value) {
		unsetenv(name);
		return;
	}
	push(&job->variables, mu_arena_printf(job->arena, "%s=%s", name, value), job->arena);
	setenv(name, value, 1);
}

void wrapper_append(struct mu_arena *arena, struct wrapper_list *list, const char *separator,
		    const char *item)
{
	if (!list->text)
		separator = "";
	size_t len = list->len + strlen(separator) + strlen(item);

	if (!list->text || len >= list->capacity) {
		list->capacity = 2 * len + 1;
		char *larger = mu_arena_alloc(arena, list->capacity);

		if (list->text)
			memcpy(larger, list->text, list->len);
		list->text = larger;
	}
	(void)snprintf(list->text + list->len, list->capacity - list->len, "%s%s", separator, item);
	list->len = len;
}

const char *wrapper_join(struct mu_arena *arena, const char *list, const char *separator, const char *item)
{
	return list ? mu_arena_printf(arena, "%s%s%s", list, separator, item) : item;
}

char *wrapper_value_of(char *item, const char *name)
{
	size_t len = strlen(name);

	return strncmp(item, name, len) == 0 && item[len] == '=' ? item + len + 1 : NULL;
}

int wrapper_count(const char *what, const char *text, int64_t min, int64_t *ret, struct mu_err *err)
{
	char *end;
	long long count = strtoll(text, &end, 10);

	if (!isdigit((unsigned char)*text) || *end || count < min || count > WRAPPER_COUNT_MAX)
		return mu_fail(err, MU_EINVAL, "%s must be a number from %lld to %d, not \"%.80s\"", what,
			       (long long)min, WRAPPER_COUNT_MAX, text);
	*ret = count;
	return 0;
}

int wrapper_size_mib(const char *text, char unit, int64_t *ret_mib, struct mu_err *err)
{
	static const char units[] = "bkmgtp";
	char *end;
	double size = strtod(text, &end);
	bool is_decimal = end == text + strspn(text, "0123456789.");
	const char *found = strchr(units, *end ? tolower((unsigned char)*end) : unit);
	bool has_rest = *end && end[1] && strcasecmp(end + 1, "b") != 0;
	double mib = found ? size * (double)(UINT64_C(1) << (10 * (found - units))) / (1 << 20) : 0;

	if (!is_decimal || has_rest || mib <= 0 || mib > 1e12)
		return mu_fail(err, MU_EINVAL, "\"%.80s\" is not a size; write it like 500MB or 4GB", text);
	*ret_mib = (int64_t)mib;
	if ((double)*ret_mib < mib)
		++*ret_mib;
	return 0;
}

const char *wrapper_next_date(struct mu_arena *arena, const char *digits, const char *seconds)
{
	enum { FULL = 12, WITH_DAY = 6, WITH_MONTH = 8 };
	time_t now = time(NULL);
	size_t len = strlen(digits);
	struct tm today;
	char date[32];

	assert(len >= 4 && len <= FULL);
	if (len < WITH_DAY) /* sbatch takes a time of day for its next occurrence */
		return mu_arena_printf(arena, "%.2s:%s:%s", digits, digits + 2, seconds);
	localtime_r(&now, &today);
	strftime(date, sizeof date, "%Y%m%d%H%M", &today);
	bool has_passed = strcmp(digits, date + FULL - len) < 0;
	int months = today.tm_year * 12 + today.tm_mon;

	if (has_passed && len == WITH_DAY)
		months++;
	if (has_passed && len == WITH_MONTH)
		months += 12;
	snprintf(date, sizeof date, "%04d%02d", 1900 + months / 12, months % 12 + 1);
	memcpy(date + FULL - len, digits, len + 1);
	return mu_arena_printf(arena, "%.4s-%.2s-%.2sT%.2s:%.2s:%s", date, date + 4, date + 6, date + 8,
			       date + 10, seconds);
}

const char *wrapper_file_in(struct mu_arena *arena, const char *path, const char *name)
{
	struct stat status;

	if (*path && path[strlen(path) - 1] == '/')
		return mu_arena_printf(arena, "%s%s", path, name);
	if (stat(path, &status) == 0 && S_ISDIR(status.st_mode))
		return mu_arena_printf(arena, "%s/%s", path, name);
	return path;
}

int wrapper_read_script(struct wrapper_job *job, const char *path, struct mu_err *err)
{
	char *text;
	size_t len;

	if (path) {
		if (cli_read_file(path, CLI_SCRIPT_MAX, job->arena, &text, &len, err))
			return err->code;
	} else {
		struct mu_buf input MU_CLEANUP(mu_buf_free) = {0};
		int rc = files_read_fd(STDIN_FILENO, CLI_SCRIPT_MAX, &input);

		if (rc)
			return mu_fail(err, MU_EIO,
				       "cannot read a script of up to %d bytes from standard input: %s",
				       CLI_SCRIPT_MAX, strerror(-rc));
		text = mu_arena_dup(job->arena, input.data, input.len + 1);
		len = input.len;
	}
	if (memchr(text, 0, len))
		return mu_fail(err, MU_ESCRIPT, "the script contains a NUL byte; save it as UTF-8 text");
	text += mu_text_mark_length(text, len);
	if (!text[strspn(text, " \t\r\n")])
		return mu_fail(err, MU_ESCRIPT, "the script is empty");
	if (text[strcspn(text, "\r\n")] == '\r' || strstr(text, "\r\n"))
		return mu_fail(err, MU_ESCRIPT,
			       "the script has DOS or Mac line ends; convert it with dos2unix or mac2unix");
	job->script.text = text;
	job->script.path = path;
	return 0;
}

static bool is_operator(const char *word)
{
	static const char *const operators[] = {"|", "||", "&&", ";", "<", ">", ">>", "2>", "2>>", "2>&1"};

	for (size_t i = 0; i < sizeof operators / sizeof *operators; i++)
		if (strcmp(word, operators[i]) == 0)
			return true;
	return false;
}

/* The length of a reference such as $LSB_JOBINDEX or ${PBS_JOBID} at TEXT, or 0. */
static size_t variable_length(const char *text)
{
	if (*text != '$')
		return 0;
	const char *name = text[1] == '{' ? text + 2 : text + 1;
	const char *end = name + strspn(name, "ABCDEFGHIJKLMNOPQRSTUVWXYZ_");

	if (strncmp(name, "LSB_", 4) != 0 && strncmp(name, "PBS_", 4) != 0)
		return 0;
	if (text[1] != '{')
		return (size_t)(end - text);
	return *end == '}' ? (size_t)(end + 1 - text) : 0;
}

static void put_quoted(struct mu_buf *out, const char *word)
{
	bool expands = !strpbrk(word, " \t\n");

	mu_buf_str(out, "'");
	while (*word) {
		size_t len = expands ? variable_length(word) : 0;

		if (len) {
			mu_buf_printf(out, "'\"%.*s\"'", (int)len, word);
			word += len;
		} else if (*word == '\'') {
			mu_buf_str(out, "'\\''");
			word++;
		} else {
			mu_buf_add(out, word++, 1);
		}
	}
	mu_buf_str(out, "'");
}

void wrapper_command_script(struct wrapper_job *job, char **words)
{
	struct mu_buf text MU_CLEANUP(mu_buf_free) = {0};

	/* The colon is a command, so that no line of the user's words is taken for a directive. */
	mu_buf_str(&text, "#!/bin/sh\n:\n");
	for (size_t i = 0; words[i]; i++) {
		if (!words[1] || is_operator(words[i]))
			mu_buf_str(&text, words[i]);
		else
			put_quoted(&text, words[i]);
		mu_buf_str(&text, words[i + 1] ? " " : "\n");
	}
	job->script.text = mu_arena_strdup(job->arena, (char *)text.data);
}

static int translate_options(struct wrapper_job *job, const struct wrapper_args *args, struct mu_err *err)
{
	for (const struct wrapper_given *given = args->first; given; given = given->next) {
		const struct wrapper_option *option = given->option;

		if (option->translate) {
			if (option->translate(job, given->value, err))
				return mu_wrap(err, "option -%s", option->flag);
		} else if (option->sbatch_option && given->value) {
			wrapper_add(job, "--%s=%s", option->sbatch_option, given->value);
		} else if (option->sbatch_option) {
			wrapper_add(job, "--%s", option->sbatch_option);
		}
	}
	return 0;
}

static int translate_directive(struct wrapper_job *job, const struct wrapper_syntax *syntax, const char *text,
			       size_t len, struct mu_err *err)
{
	struct wrapper_args args;
	char **words;
	size_t count;

	if (cli_script_words(text, len, job->arena, &words, &count, err) ||
	    wrapper_parse(syntax, words, count, job->arena, &args, err))
		return err->code;
	if (args.operand_count)
		return mu_fail(err, MU_ESYNTAX, "\"%.80s\" is not an option; quote a value that has blanks",
			       args.operands[0]);
	return translate_options(job, &args, err);
}

static int translate_directives(struct wrapper_job *job, const struct wrapper_syntax *syntax,
				const char *keyword, struct mu_err *err)
{
	size_t number = 0, keyword_len = strlen(keyword);
	bool after_command = false;

	for (const char *line = job->script.text; line && *line;) {
		const char *end = strchrnul(line, '\n');

		number++;
		for (size_t len; (len = mu_text_space_length(line, (size_t)(end - line)));)
			line += len;
		bool has_keyword = strncmp(line, keyword, keyword_len) == 0;
		const char *rest = has_keyword ? line + keyword_len : end;
		bool is_directive = has_keyword && !isalnum((unsigned char)*rest) && *rest != '_';

		if (is_directive && after_command) {
			cli_warning(job->cli,
				    "script line %zu: %s lines after the first command have no effect",
				    number, keyword);
			break;
		}
		if (is_directive && translate_directive(job, syntax, rest, (size_t)(end - rest), err)) {
			const char *character = mu_text_confusable(rest, (size_t)(end - rest));

			if (character)
				return mu_wrap(err, "script line %zu, which contains %s", number, character);
			return mu_wrap(err, "script line %zu", number);
		}
		after_command = after_command || (line < end && *line != '#');
		line = *end ? end + 1 : end;
	}
	return 0;
}

int wrapper_translate(struct wrapper_job *job, const struct wrapper_syntax *syntax, const char *keyword,
		      const struct wrapper_args *args, struct mu_err *err)
{
	int rc = translate_directives(job, syntax, keyword, err);

	return rc ? rc : translate_options(job, args, err);
}

int wrapper_submit(struct wrapper_job *job, const char *shell, char **arguments)
{
	if (strncmp(job->script.text, "#!", 2) != 0)
		job->script.text = mu_arena_printf(job->arena, "#!%s\n%s", shell, job->script.text);
	job->script.variables = job->variables.word;
	wrapper_add(job, "--ignore-pbs");
	wrapper_add(job, "--");
	wrapper_add(job, "%s", job->script.path ? job->script.path : "STDIN");
	for (; *arguments; arguments++)
		wrapper_add(job, "%s", *arguments);
	return cli_sbatch_wrapped(job->cli, (int)job->options.count, job->options.word, &job->script);
}
