/* cli/completion/shell_words.c: see shell_words.h. */
#include "cli/completion/shell_words.h"

#include <ctype.h>
#include <string.h>

#include "proto/base/printable.h"

struct shell_line shell_split(const char *text, char open_quote, struct mu_arena *arena)
{
	size_t len = strlen(text);
	struct shell_line line = {mu_arena_alloc(arena, (len + 1) * sizeof *line.word), 1, open_quote};
	char *to = line.word[0] = mu_arena_alloc(arena, len + 1);
	bool in_word = false;

	for (; *text; text++) {
		bool escapes = !line.open_quote || (line.open_quote == '"' && strchr("\"\\$`", text[1]));

		if (!line.open_quote && isspace((unsigned char)*text)) {
			if (in_word)
				line.word[line.count++] = ++to;
			in_word = false;
			continue;
		}
		in_word = true;
		if (*text == line.open_quote)
			line.open_quote = 0;
		else if (!line.open_quote && strchr("'\"", *text))
			line.open_quote = *text;
		else if (*text != '\\' || !escapes)
			*to++ = *text;
		else if (text[1])
			*to++ = *++text;
	}
	return line;
}

bool shell_escape(const char *text, char open_quote, struct mu_buf *out)
{
	const uint8_t *at = (const uint8_t *)text, *end = at + strlen(text);

	if (open_quote && strpbrk(text, open_quote == '"' ? "\"\\$`!" : "'"))
		return false;
	mu_buf_add(out, "", 0);
	for (size_t len; at < end; at += len) {
		len = mu_printable_length(at, end);
		if (!len)
			return false;
		if (!open_quote && len == 1 && !isalnum(*at) && !strchr("_-.,:=@%+/", *at))
			mu_buf_str(out, "\\");
		mu_buf_add(out, at, len);
	}
	return true;
}
