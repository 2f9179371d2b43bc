/* cli/client/history_exec.h: interface of history_exec.c. */
#ifndef CLI_CLIENT_HISTORY_EXEC_H
#define CLI_CLIENT_HISTORY_EXEC_H

#include "cli/client/cli.h"

/* Becomes the program muster-history VERB WORDS. Returns only when that cannot be started. */
int cli_exec_history(struct cli *c, const char *verb, size_t count, char **words);
/* Calls RUN, which may execute muster-history, in a child process, and returns its exit code. C must not be connected. */
int muster_in_child(struct cli *c, int (*run)(struct cli *c, size_t count, char **words), size_t count, char **words);

#endif
