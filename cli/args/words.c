/* cli/args/words.c: options of muster's own commands. */
#include <string.h>

#include "cli/args/words.h"
#include "cli/client/message.h"

static const struct muster_word *word_named(const struct muster_word *list, size_t n, const char *name,
					    size_t len)
{
	for (size_t i = 0; i < n; i++)
		if (strlen(list[i].name) == len && strncmp(list[i].name, name, len) == 0)
			return &list[i];
	return NULL;
}

const char *muster_long_option(char letter)
{
	/* The letters are those of sbatch and tail. */
	static const struct {
		char letter;
		const char *name;
	} letters[] = {{'A', "--account"}, {'f', "--follow"}, {'n', "--tail"}, {'p', "--partition"}, {'q', "--qos"}, {'t', "--time"}};

	for (size_t i = 0; i < sizeof letters / sizeof *letters; i++)
		if (letters[i].letter == letter)
			return letters[i].name;
	return NULL;
}

static const struct muster_word *word_of_letter(const struct muster_word *list, size_t n, char letter)
{
	const char *name = muster_long_option(letter);

	return name ? word_named(list, n, name + 2, strlen(name + 2)) : NULL;
}

/* Reads words[*AT], such as "-fn1", and moves *AT to the next word if that is its value. */
static int read_letters(struct cli *c, size_t count, char **words, size_t *at, const struct muster_word *list, size_t n)
{
	for (const char *letter = words[*at] + 1; *letter; letter++) {
		const struct muster_word *m = word_of_letter(list, n, *letter);

		if (!m) {
			cli_error(c, "unrecognized option '%s'", words[*at]);
			return -1;
		}
		*m->value = "";
		if (m->kind != MUSTER_VALUE)
			continue;
		if (!letter[1] && *at + 1 == count) {
			cli_error(c, "option '-%c' requires an argument", *letter);
			return -1;
		}
		*m->value = letter[1] ? letter + 1 : words[++*at];
		break;
	}
	return 0;
}

int muster_words(struct cli *c, size_t count, char **words, const struct muster_word *list, size_t n)
{
	int left = 0;

	for (size_t i = 0; i < count; i++) {
		const char *w = words[i], *equal = strchr(w, '=');
		if (w[0] == '-' && word_of_letter(list, n, w[1])) {
			if (read_letters(c, count, words, &i, list, n))
				return -1;
			continue;
		}
		if (strncmp(w, "--", 2) != 0 || !w[2]) {
			words[left++] = words[i];
			continue;
		}
		size_t len = equal ? (size_t)(equal - w - 2) : strlen(w + 2);
		const struct muster_word *m = word_named(list, n, w + 2, len);
		if (!m) {
			cli_error(c, "unrecognized option '%s'", w);
			return -1;
		}
		if (equal && m->kind == MUSTER_FLAG) {
			cli_error(c, "option '--%s' doesn't allow an argument", m->name);
			return -1;
		}
		if (!equal && m->kind == MUSTER_VALUE && i + 1 == count) {
			cli_error(c, "option '--%s' requires an argument", m->name);
			return -1;
		}
		*m->value = equal ? equal + 1 : m->kind == MUSTER_VALUE ? words[++i] : "";
		c->exact_text = c->exact_text || strcmp(m->name, "json") == 0;
	}
	return left;
}

int muster_check_json(struct cli *c, const char *value)
{
	if (!value || !*value || strcmp(value, "2") == 0)
		return 0;
	if (strcmp(value, "1") == 0)
		cli_error(c, "version 1 of the JSON output has been removed; use --json, which prints version 2 (see muster-events(1))");
	else
		cli_error(c, "unknown format version in --json=%s; use --json, which prints version 2", value);
	return -1;
}
