/* cli/history/interruptions.h: muster interruptions, the report of runs that faults, preemption and hangs ended. */
#ifndef CLI_HISTORY_INTERRUPTIONS_H
#define CLI_HISTORY_INTERRUPTIONS_H

#include "cli/client/cli.h"

int muster_interruptions(struct cli *c, size_t count, char **words);

#endif
