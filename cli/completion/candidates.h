/* cli/completion/candidates.h: the words that can complete the word at the cursor. */
#ifndef CLI_COMPLETION_CANDIDATES_H
#define CLI_COMPLETION_CANDIDATES_H

#include "cli/client/cli.h"

struct candidates {
	struct cli *cli;
	const char *word;    /* as far as it is typed */
	const char *stem;    /* its end that is being completed: "b" of "--partition=a,b" */
	struct mu_buf found; /* whole words, each ended by a NUL byte */
	bool wants_files;
	bool is_submission; /* so only the caller's own accounts and QOS are offered */
};

/* Adds the word whose stem is TEXT, if that continues what was typed. */
void candidates_add(struct candidates *to, const char *text);

/* Adds the values of an option, keyword or argument. NAME is its name, such as "partition" or "NodeName", or "".
 * METAVAR stands for the value in its help, such as "JOB", "FILE" or "yes|no". */
void candidates_add_values(struct candidates *to, const char *name, const char *metavar);

#endif
