/* exec/agent/launch/run_health.h: finds out whether this node is to blame for the failure of a run. */
#ifndef EXEC_AGENT_LAUNCH_RUN_HEALTH_H
#define EXEC_AGENT_LAUNCH_RUN_HEALTH_H

#include "exec/agent/runtime/agent.h"

/* HealthCheckProgram has ended after the failure of a run. Returns whether the node may stay in service. */
bool run_health_judge(struct agent *a, bool passed);
void run_health_periodic_ended(struct agent *a, bool passed);

#endif
