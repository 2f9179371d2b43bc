/* cli/args/words.h: interface of words.c. */
#ifndef CLI_ARGS_WORDS_H
#define CLI_ARGS_WORDS_H

#include "cli/client/cli.h"

/* Options of one of these commands: "--name VALUE", "--name=VALUE", or "--name" alone. */
struct muster_word {
	const char *name;				       /* without dashes */
	enum { MUSTER_FLAG, MUSTER_VALUE, MUSTER_MAYBE } kind; /* MAYBE: a value only behind '=' */
	const char **value;				       /* "" for a flag given */
};
/* The long option for which LETTER stands, in every verb that has that option; or NULL. */
const char *muster_long_option(char letter);
/* Takes the options out of WORDS; what is left over is moved to the front, its number is returned; -1 with a
 * sentence printed. */
int muster_words(struct cli *c, size_t count, char **words, const struct muster_word *list, size_t n);
/* Checks the value of --json[=VERSION], which may be NULL. 0, or -1 with an error printed. */
int muster_check_json(struct cli *c, const char *value);

#endif
