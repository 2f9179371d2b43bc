/* Faults in a batch script that its author cannot see. See script_hints.h. */
#include "cli/submit/script_hints.h"

#include <stdbool.h>
#include <string.h>

#include "proto/base/text_file.h"

struct line {
	const char *text;
	size_t len, number;
};

/* Advances LINE, which starts zeroed, within the LEN bytes at TEXT. */
static bool next_line(const char *text, size_t len, struct line *line)
{
	size_t at = line->number ? (size_t)(line->text - text) + line->len + 1 : 0;

	if (at >= len)
		return false;
	const char *newline = memchr(text + at, '\n', len - at);

	*line =
	    (struct line){text + at, newline ? (size_t)(newline - text) - at : len - at, line->number + 1};
	return true;
}

static bool has_prefix(const struct line *line, size_t skip, const char *prefix)
{
	return line->len - skip >= strlen(prefix) && !memcmp(line->text + skip, prefix, strlen(prefix));
}

static const char *odd_character(const struct line *line, struct mu_arena *arena)
{
	const char *comment = memmem(line->text, line->len, " #", 2);
	const char *name =
	    mu_text_confusable(line->text, comment ? (size_t)(comment - line->text) : line->len);

	return name ? mu_arena_printf(arena, "script line %zu contains %s; retype it", line->number, name)
		    : NULL;
}

const char *cli_script_lost_directive(const char *text, size_t len, struct mu_arena *arena,
				      bool *ret_invisible)
{
	struct line line = {0}, command = {0};

	*ret_invisible = true;
	if (memmem(text, len, "\r#SBATCH", 8))
		return "the script's lines end with CR alone, so its directives are ignored; save it with LF "
		       "line ends";
	while (next_line(text, len, &line)) {
		size_t indent = mu_text_space_length(line.text, line.len);
		const char *odd_indent = mu_text_confusable(line.text, indent), *hint;

		/* A here-document may hold another job's script. */
		if (has_prefix(&line, indent, "#!") && line.number > 1)
			break;
		if (!has_prefix(&line, indent, "#SBATCH")) {
			if (!command.number &&
			    (odd_indent || (indent < line.len && line.text[indent] != '#')))
				command = line;
		} else if (command.number) {
			hint =
			    mu_text_confusable(command.text, mu_text_space_length(command.text, command.len));
			*ret_invisible = hint;
			return mu_arena_printf(
			    arena, "#SBATCH on line %zu is ignored because it follows %s on line %zu",
			    line.number, hint ? hint : "a command", command.number);
		} else if (indent) {
			*ret_invisible = odd_indent;
			return mu_arena_printf(arena,
					       "#SBATCH on line %zu is ignored because it is preceded by %s",
					       line.number, odd_indent ? odd_indent : "white space");
		} else if ((hint = odd_character(&line, arena))) {
			return hint;
		}
	}
	return NULL;
}

const char *cli_script_odd_character(const char *text, size_t len, struct mu_arena *arena)
{
	struct line line = {0};

	if (len >= 2 && (!memcmp(text, "\xff\xfe", 2) || !memcmp(text, "\xfe\xff", 2)))
		return "the script is encoded as UTF-16; save it as UTF-8 without a byte order mark";
	if (mu_text_mark_length(text, len))
		return "the script begins with a byte order mark (U+FEFF); save it as UTF-8 without one";
	while (next_line(text, len, &line)) {
		bool counts = line.number == 1 || has_prefix(&line, 0, "#SBATCH") ||
			      has_prefix(&line, 0, "#PBS") || has_prefix(&line, 0, "#BSUB");
		const char *hint = counts ? odd_character(&line, arena) : NULL;

		if (hint)
			return hint;
	}
	return NULL;
}
