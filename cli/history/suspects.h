/* cli/history/suspects.h: muster suspects. */
#ifndef CLI_HISTORY_SUSPECTS_H
#define CLI_HISTORY_SUSPECTS_H

#include "cli/client/cli.h"

/* Returns the exit code, which is 0 also if there are suspects. */
int muster_suspects(struct cli *c, size_t count, char **words);

#endif
