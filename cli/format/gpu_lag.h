/* cli/format/gpu_lag.h: finds the GPUs of a run that work much less than the others. */
#ifndef CLI_FORMAT_GPU_LAG_H
#define CLI_FORMAT_GPU_LAG_H

#include "proto/base/arena.h"
#include "proto/schema/rows.pb-c.h"

/* A clause in ARENA that names the slowest GPU, or NULL if none lags. A GPU lags if its mean utilization is at most
 * two thirds of the median of the run's GPUs, and that median is at least 50%. The last quarter of the time for
 * which all nodes have reported is tried first, and then all of it. */
const char *cli_gpu_lag(const Mu__JobRow *job, struct mu_arena *arena);

#endif
