/* What qsub and bsub share: a job is described by options and directives, and then submitted by sbatch's code.
 * All memory belongs to the command's arena. Functions that can fail return 0 or a code, with a sentence in ERR. */
#ifndef CLI_WRAPPERS_SUBMISSION_H
#define CLI_WRAPPERS_SUBMISSION_H

#include "cli/submit/sbatch.h"
#include "cli/wrappers/options.h"

enum { WRAPPER_COUNT_MAX = 1 << 24 };

/* Zero-initialise. WORD is terminated by NULL once it has a member. */
struct wrapper_words {
	char **word;
	size_t count, capacity;
};

/* The first member of each command's own state. */
/* A text that grows in an arena. Zero-initialise. */
struct wrapper_list {
	char *text; /* NULL: no items */
	size_t len, capacity;
};

struct wrapper_job {
	struct cli *cli;
	struct mu_arena *arena;
	struct wrapper_words options;	/* for sbatch; of two equal ones the later wins */
	struct wrapper_words variables; /* NAME=VALUE */
	struct cli_wrapped_script script;
};

/* Rows of a table of wrapper_option from pbs_options.def and lsf_options.def. */
#define FOREIGN_BOTH(flag, values, option, in_sbatch, in_wrapper) {flag, values, option, in_wrapper, NULL},
#define FOREIGN_SBATCH(flag, values, option)
#define FOREIGN_WRAPPER(flag, values, option, in_wrapper) {flag, values, option, in_wrapper, NULL},
#define FOREIGN_REFUSED(flag, remedy) {flag, 0, NULL, NULL, remedy},

/* Defines the function NAME for an option without a value. It sets the boolean FIELD, an expression in `job`. */
#define WRAPPER_SWITCH(name, field)                                               \
	static int name(struct wrapper_job *job, char *value, struct mu_err *err) \
	{                                                                         \
		(field) = true;                                                   \
		return 0;                                                         \
	}

/* Adds an option for sbatch. */
void wrapper_add(struct wrapper_job *job, const char *format, ...) __attribute__((format(printf, 2, 3)));
/* Gives the job a variable, whatever is exported. A NULL VALUE only removes an inherited one. */
void wrapper_set_variable(struct wrapper_job *job, const char *name, const char *value);
/* Adds ITEM to LIST, after SEPARATOR unless it is the first. The cost is linear in the list's final length. */
void wrapper_append(struct mu_arena *arena, struct wrapper_list *list, const char *separator,
		    const char *item);
/* LIST, SEPARATOR and ITEM, or only ITEM if LIST is NULL. It copies LIST, so it is for a few items only. */
const char *wrapper_join(struct mu_arena *arena, const char *list, const char *separator, const char *item);
/* The value of ITEM if it reads NAME=VALUE, else NULL. */
char *wrapper_value_of(char *item, const char *name);
/* A number from MIN to WRAPPER_COUNT_MAX. WHAT names it in the message. */
int wrapper_count(const char *what, const char *text, int64_t min, int64_t *ret, struct mu_err *err);
/* A positive size such as 4gb or 1.5G, rounded up. A plain number counts in UNIT, which is one of "bkmgtp". */
int wrapper_size_mib(const char *text, char unit, int64_t *ret_mib, struct mu_err *err);
/* A value for --begin from the last 4 to 12 DIGITS of CCYYMMDDhhmm. What is left out is chosen so that the time
 * lies in the future. */
const char *wrapper_next_date(struct mu_arena *arena, const char *digits, const char *seconds);
/* PATH, or the file NAME in it if it is a directory. */
const char *wrapper_file_in(struct mu_arena *arena, const char *path, const char *name);

/* Reads the job's script from PATH, or from standard input if that is NULL. */
int wrapper_read_script(struct wrapper_job *job, const char *path, struct mu_err *err);
/* Makes the script from a command. One word is a line for the shell. Of several, each stays one word; only those
 * that are shell operators, and $LSB_ and $PBS_ variables in words without blanks, are interpreted. */
void wrapper_command_script(struct wrapper_job *job, char **words);
/* Translates the directives that begin with KEYWORD and precede the script's first command, and then ARGS. */
int wrapper_translate(struct wrapper_job *job, const struct wrapper_syntax *syntax, const char *keyword,
		      const struct wrapper_args *args, struct mu_err *err);
/* Submits the job and returns sbatch's exit code. SHELL runs a script without a #! line. ARGUMENTS, which are
 * terminated by NULL, are passed to the script. */
int wrapper_submit(struct wrapper_job *job, const char *shell, char **arguments);

#endif
