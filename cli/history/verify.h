/* cli/history/verify.h: muster verify and muster digest. Both return the exit code. */
#ifndef CLI_HISTORY_VERIFY_H
#define CLI_HISTORY_VERIFY_H

#include "cli/client/cli.h"

int muster_digest(struct cli *c, size_t count, char **words);
/* Runs every check that applies to the cluster, or to the directory or file in WORDS. C must not be connected. */
int muster_verify(struct cli *c, size_t count, char **words);

#endif
