/* cli/completion/shell_words.h: bash's quoting, for a command line that is still being typed. Nothing is expanded. */
#ifndef CLI_COMPLETION_SHELL_WORDS_H
#define CLI_COMPLETION_SHELL_WORDS_H

#include <stdbool.h>

#include "proto/base/arena.h"
#include "proto/base/buf.h"

struct shell_line {
	char **word; /* without quotes; the last one is at the cursor, and may be empty */
	size_t count;
	char open_quote; /* 0: none */
};

/* OPEN_QUOTE is the one before the start of TEXT, or 0. */
struct shell_line shell_split(const char *text, char open_quote, struct mu_arena *arena);

/* Appends TEXT so that the shell reads it literally after OPEN_QUOTE. False if that cannot be done. */
bool shell_escape(const char *text, char open_quote, struct mu_buf *out);

#endif
