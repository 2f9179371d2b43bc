/* cli/history/logs.h: muster logs, which prints the output files of all runs of a batch job or array.
 * The command itself opens the files, so it has the caller's rights and sees the caller's file systems. */
#ifndef CLI_HISTORY_LOGS_H
#define CLI_HISTORY_LOGS_H

#include "cli/client/cli.h"

/* Returns the exit code. */
int muster_logs(struct cli *c, size_t count, char **words);

#endif
