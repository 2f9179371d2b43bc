/* cli/client/history_exec.h: interface of history_exec.c. */
#ifndef CLI_CLIENT_HISTORY_EXEC_H
#define CLI_CLIENT_HISTORY_EXEC_H

#include "cli/client/cli.h"

/* Becomes the program muster-history VERB WORDS. Returns only when that cannot be started. */
int cli_exec_history(struct cli *c, const char *verb, size_t count, char **words);
/* These two run a child process to its end, and return its exit code. ARGV begins with "muster" and ends with NULL. */
int cli_print_history_help(struct cli *c, const char *verb);
int cli_run_muster(struct cli *c, char *const *argv);

#endif
