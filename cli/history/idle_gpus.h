/* cli/history/idle_gpus.h: `muster idle-gpus` lists the runs that IdleGpuTime has preempted, or would have. */
#ifndef CLI_HISTORY_IDLE_GPUS_H
#define CLI_HISTORY_IDLE_GPUS_H

#include "cli/client/cli.h"

int muster_idle_gpus(struct cli *c, size_t count, char **words);

#endif
