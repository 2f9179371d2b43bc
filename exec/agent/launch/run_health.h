/* exec/agent/launch/run_health.h: finds out whether this node is to blame for the failure of a run. */
#ifndef EXEC_AGENT_LAUNCH_RUN_HEALTH_H
#define EXEC_AGENT_LAUNCH_RUN_HEALTH_H

#include "exec/agent/runtime/agent.h"

/* Starts HealthCheckProgram, once, if the script of a job with automatic resume has failed. True if it runs now. */
bool run_health_start(struct agent *a, struct agent_attempt *t);

/* That check has ended. T is NULL for a periodic one. */
void run_health_ended(struct agent *a, struct agent_attempt *t, bool passed);

/* The fault of one of the GPUs of T, in its arena; or NULL. */
Mu__RunFault *run_health_gpu_fault(struct agent *a, struct agent_attempt *t);

#endif
