/* cli/drmaa/native.c: see native.h. */
#include "cli/drmaa/native.h"

#include <inttypes.h>
#include <string.h>

#include "cli/drmaa/date.h"
#include "cli/drmaa/paths.h"
#include "cli/drmaa/warning.h"

#define BLANKS " \t\r\n"

/* Options about sbatch itself, or that would make the job's ID mean something else. */
static const struct {
	int option;
	const char *remedy;
} refused[] = {
    {OPT_array, "use drmaa_run_bulk_jobs"},
    {OPT_wrap, "set " DRMAA_REMOTE_COMMAND},
    {OPT_wait, "use drmaa_wait"},
    {OPT_uid, "run the program as that user"},
    {OPT_gid, "run the program in that group"},
    {OPT_test_only, "run sbatch for that"},
    {OPT_receipt, "run sbatch for that"},
    {OPT_help_h, "run sbatch for that"},
    {OPT_usage, "run sbatch for that"},
    {OPT_version, "run sbatch for that"},
};

static bool is_escape(const char *p, char quote)
{
	if (p[0] != '\\' || !p[1] || quote == '\'')
		return false;
	return !quote || strchr("\"\\$`\n", p[1]);
}

/* Returns the end of the word that begins at P, or NULL if a quote is not closed. */
static const char *read_word(const char *p, struct mu_buf *word)
{
	char quote = 0;

	for (; *p && (quote || !strchr(BLANKS, *p)); p++) {
		if (is_escape(p, quote)) {
			if (*++p != '\n')
				mu_buf_add(word, p, 1);
		} else if (!quote && (*p == '"' || *p == '\'')) {
			quote = *p;
		} else if (*p == quote) {
			quote = 0;
		} else {
			mu_buf_add(word, p, 1);
		}
	}
	return quote ? NULL : p;
}

static int split(const char *text, struct dr_list *words, struct mu_err *err)
{
	for (const char *p = text; *(p += strspn(p, BLANKS));) {
		MU_CLEANUP(mu_buf_free) struct mu_buf word = {0};
		const char *start = p;

		if (*p == '#' || strncmp(p, "\\\n", 2) == 0) {
			p += strcspn(p, "\n");
			continue;
		}
		p = read_word(start, &word);
		if (!p)
			return mu_fail(err, MU_ESYNTAX, "a quote is not closed in %.100s", start);
		dr_list_add(words, word.len ? (const char *)word.data : "");
	}
	return 0;
}

/* Rewrites the forms of slurm-drmaa's manual for sbatch. */
static void translate_value(struct cli_given *given, enum dr_compatibility compatibility,
			    struct mu_arena *arena)
{
	int64_t minutes = 0;

	if (given->option == &mu_options[OPT_nodes]) /* Its older releases have MIN=MAX. */
		given->value = dr_replace(given->value, "=", "-", arena);
	if (given->option != &mu_options[OPT_time] || !dr_duration_has_two_parts(given->value))
		return;
	(void)dr_duration_parse(given->value, &minutes);
	if (dr_follows_slurm_drmaa(
		compatibility,
		"--time=A:B is read as minutes and seconds, but by slurm-drmaa as hours and minutes"))
		given->value = mu_arena_printf(arena, "%" PRId64, minutes);
}

int dr_native_read(const char *text, enum dr_compatibility compatibility, enum cli_level level,
		   struct mu_arena *arena, struct dr_list *words, struct cli_args *args, struct mu_err *err)
{
	size_t first_word = words->count, first_option = args->count;

	if (split(text, words, err) ||
	    cli_args_words(args, MU_SBATCH, level, dr_list_copy(words, arena) + first_word,
			   words->count - first_word, true, arena, err))
		return err->code;
	for (size_t i = first_option; i < args->count; i++)
		translate_value(&args->given[i], compatibility, arena);
	if (args->word_count && strcmp(args->words[0], ":") == 0)
		return mu_fail(err, MU_ESYNTAX, "Heterogeneous jobs are not supported; remove the \":\"");
	if (args->word_count)
		return mu_fail(err, MU_ESYNTAX, "\"%.100s\" is not an option of sbatch", args->words[0]);
	for (size_t i = 0; i < sizeof refused / sizeof *refused; i++)
		if (cli_args_has(args, refused[i].option))
			return mu_fail(err, MU_EDISABLED, "--%s cannot be used here; %s",
				       mu_options[refused[i].option].name, refused[i].remedy);
	return 0;
}
