/* cli/adopt.h: muster adopt, which says what holds the feature version back, and waits for it to rise. */
#ifndef CLI_ADOPT_H
#define CLI_ADOPT_H

#include "cli/client/cli.h"

/* WORDS are those after the verb. Returns the exit code. */
int muster_adopt(struct cli *c, size_t count, char **words);

#endif
