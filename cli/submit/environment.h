/* cli/submit/environment.h: interface of environment.c. */
#ifndef CLI_SUBMIT_ENVIRONMENT_H
#define CLI_SUBMIT_ENVIRONMENT_H

#include "cli/client/cli.h"

/* Sets a variable in the environment that ARG stands for. */
typedef void (*cli_variable_fn)(void *arg, const char *name, const char *value);

/* NAME as it can be run: a path, or found along PATH. NULL: it is not there, or cannot be run. */
char *cli_find_program(struct mu_arena *arena, const char *name);
/* The same for a file that access(2) lets be used by MODE. */
char *cli_find_file(struct mu_arena *arena, const char *name, int mode);

#endif
