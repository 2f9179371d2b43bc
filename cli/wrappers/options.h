/* Options in the style of PBS and LSF: one dash, and names of one or more letters. */
#ifndef CLI_WRAPPERS_OPTIONS_H
#define CLI_WRAPPERS_OPTIONS_H

#include "cli/client/cli.h"

struct wrapper_job;

struct wrapper_option {
	const char *flag; /* without the dash; NULL ends a table */
	unsigned values;  /* the words that follow it; two are joined by a blank */
	const char *sbatch_option;
	int (*translate)(struct wrapper_job *job, char *value, struct mu_err *err);
	const char *remedy; /* if set, the option is refused */
};

struct wrapper_syntax {
	const struct wrapper_option *options;
	const char *operands; /* for --help */
	const char *manual;
	const char *remedy;    /* for an option that has no row */
	bool attaches_letters; /* -joe is -j oe. Otherwise only values such as that of -n4 can be attached */
	bool stops_at_operand; /* the first operand ends the options */
};

struct wrapper_given {
	const struct wrapper_option *option;
	char *value; /* NULL for an option without one */
	struct wrapper_given *next;
};

/* Memory is the arena's. */
struct wrapper_args {
	struct wrapper_given *first, *last;
	char **operands; /* terminated by NULL */
	size_t operand_count;
	bool help;
};

/* Reads COUNT words. Returns 0, or MU_ESYNTAX with the option's name and the remedy. */
int wrapper_parse(const struct wrapper_syntax *syntax, char **words, size_t count, struct mu_arena *arena,
		  struct wrapper_args *ret, struct mu_err *err);
/* The value of the last FLAG, "" if it takes none, or NULL if it was not given. */
const char *wrapper_value(const struct wrapper_args *args, const char *flag);
/* Prints the answer to --help, and returns the exit code 0. */
int wrapper_help(const struct cli *c, const struct wrapper_syntax *syntax);

#endif
