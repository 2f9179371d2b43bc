/* exec/agent/launch/run_gpus.h: the use of each run's GPUs on this node, and its reports to the controllers.
 * Shards and MPS shares are not metered, since the use of their GPU is not one job's. */
#ifndef EXEC_AGENT_LAUNCH_RUN_GPUS_H
#define EXEC_AGENT_LAUNCH_RUN_GPUS_H

#include "exec/agent/runtime/agent.h"
#include "exec/hardware/gpu_meter.h"

/* T's meter, which is made when it is first needed. NULL if T has no whole GPUs here. */
Mu__GpuMeter *run_gpus_meter(struct agent_attempt *t);
/* Takes a sample. BY_UNIT has an element for each unit of the inventory. */
void run_gpus_sample(struct agent *a, const struct gpu_reading *by_unit);
/* Adds to the samples in BEAT which job holds each GPU, and for how long it has left it idle. */
void run_gpus_describe(const struct agent *a, Mu__NodeBeat *beat);
/* T's figures, from ARENA; NULL if nothing was sampled. */
Mu__NodeGpuUsage *run_gpus_usage(const struct agent_attempt *t, struct mu_arena *arena);
/* Appends what is due to REPORT->steps, at most one element for each run. */
void run_gpus_report(struct agent *a, Mu__ReportAsk *report, struct mu_arena *arena);
/* The report was answered. DONE: it need not be repeated. */
void run_gpus_reported(struct agent_attempt *t, bool done);

#endif
