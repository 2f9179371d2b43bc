/* See options.h. */
#include "cli/wrappers/options.h"

#include <ctype.h>
#include <string.h>

#include "proto/base/text_file.h"

static const struct wrapper_option *find_flag(const struct wrapper_syntax *syntax, const char *flag,
					      size_t len)
{
	for (const struct wrapper_option *option = syntax->options; option->flag; option++)
		if (strlen(option->flag) == len && memcmp(option->flag, flag, len) == 0)
			return option;
	return NULL;
}

static void append(struct wrapper_args *args, const struct wrapper_option *option, const char *value,
		   struct mu_arena *arena)
{
	struct wrapper_given *given = mu_arena_alloc(arena, sizeof *given);

	given->option = option;
	given->value = mu_arena_strdup(arena, value);
	if (args->last)
		args->last->next = given;
	else
		args->first = given;
	args->last = given;
}

/* Whether each of LETTERS is an option without a value, as in qstat -an1. */
static bool is_cluster(const struct wrapper_syntax *syntax, const char *letters)
{
	for (; *letters; letters++) {
		const struct wrapper_option *option = find_flag(syntax, letters, 1);

		if (!option || option->values || option->remedy)
			return false;
	}
	return true;
}

static int refuse(const char *word, const char *remedy, struct mu_err *err)
{
	const char *character = mu_text_confusable(word, strlen(word));

	if (character)
		return mu_fail(err, MU_ESYNTAX, "option %.80s contains %s; retype it", word, character);
	return mu_fail(err, MU_ESYNTAX, "option %.80s is not supported; %s", word, remedy);
}

/* Reads the option WORDS[*AT], and leaves *AT at its last value. */
static int read_option(const struct wrapper_syntax *syntax, char **words, size_t count, size_t *at,
		       struct mu_arena *arena, struct wrapper_args *args, struct mu_err *err)
{
	const char *word = words[*at], *flag = word + 1, *value = NULL;
	const struct wrapper_option *option = find_flag(syntax, flag, strlen(flag));

	if (option && option->remedy)
		return refuse(word, option->remedy, err);
	if (option) {
		if (count - *at <= option->values)
			return mu_fail(err, MU_ESYNTAX, "option %s needs a value", word);
		for (unsigned i = 0; i < option->values; i++) {
			const char *next = words[++*at];

			value = value ? mu_arena_printf(arena, "%s %s", value, next) : next;
		}
		if (value && !*value)
			return mu_fail(err, MU_ESYNTAX, "option %s has an empty value", word);
		append(args, option, value, arena);
		return 0;
	}
	option = find_flag(syntax, flag, 1);
	bool can_attach = syntax->attaches_letters || !isalpha((unsigned char)flag[1]);

	if (option && option->values == 1 && can_attach) {
		append(args, option, flag + 1, arena);
		return 0;
	}
	if (!is_cluster(syntax, flag))
		return refuse(word, syntax->remedy, err);
	for (; *flag; flag++)
		append(args, find_flag(syntax, flag, 1), NULL, arena);
	return 0;
}

int wrapper_parse(const struct wrapper_syntax *syntax, char **words, size_t count, struct mu_arena *arena,
		  struct wrapper_args *ret, struct mu_err *err)
{
	struct wrapper_args args = {.operands = mu_arena_alloc(arena, (count + 1) * sizeof(char *))};
	bool options_ended = false;

	for (size_t at = 0; at < count; at++) {
		char *word = words[at];

		if (options_ended || word[0] != '-' || !word[1]) {
			args.operands[args.operand_count++] = word;
			options_ended = options_ended || syntax->stops_at_operand;
		} else if (strcmp(word, "--") == 0) {
			options_ended = true;
		} else if (strcmp(word, "--help") == 0 || strcmp(word, "-?") == 0) {
			args.help = true;
		} else if (read_option(syntax, words, count, &at, arena, &args, err)) {
			return err->code;
		}
	}
	*ret = args;
	return 0;
}

const char *wrapper_value(const struct wrapper_args *args, const char *flag)
{
	const char *value = NULL;

	for (const struct wrapper_given *given = args->first; given; given = given->next)
		if (strcmp(given->option->flag, flag) == 0)
			value = given->value ? given->value : "";
	return value;
}

int wrapper_help(const struct cli *c, const struct wrapper_syntax *syntax)
{
	unsigned shown = 0;

	fprintf(c->out, "Usage: %s", c->name);
	for (const struct wrapper_option *option = syntax->options; option->flag; option++) {
		if (option->remedy)
			continue;
		fprintf(c->out, " [-%s%s]", option->flag, option->values ? " VALUE" : "");
		if (++shown % 6 == 0)
			fputs("\n      ", c->out);
	}
	fprintf(c->out, " %s\nSee %s(1).\n", syntax->operands, syntax->manual);
	return 0;
}
