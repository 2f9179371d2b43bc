/* cli/args/verb_help.h: the help of one command of muster, taken from the COMMANDS section of muster(1). */
#ifndef CLI_ARGS_VERB_HELP_H
#define CLI_ARGS_VERB_HELP_H

#include <stdio.h>

#include "proto/base/buf.h"

/* Prints the manual's entries for VERB as plain text, without their examples. */
void cli_verb_help(const char *verb, FILE *out);
/* Prints the examples of those entries. */
void cli_verb_examples(const char *verb, FILE *out);
/* Appends a line for each of those entries: its synopsis without VERB, and the options that it lists. */
void cli_verb_syntax(const char *verb, struct mu_buf *out);

#endif
