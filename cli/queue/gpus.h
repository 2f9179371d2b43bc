/* cli/queue/gpus.h: muster gpus. */
#ifndef CLI_QUEUE_GPUS_H
#define CLI_QUEUE_GPUS_H

#include "cli/client/cli.h"

int muster_gpus(struct cli *c, size_t count, char **words);

#endif
