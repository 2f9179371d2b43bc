/* exec/agent/run_driver.h: runs the state machine of exec/run/machine.h for the runs of this node.
 *
 * Other modules only change what can be observed: a step's end, an order, a request (runtime/run_request.h). The loop
 * then calls run_driver_turn. Main thread only. */
#ifndef EXEC_AGENT_RUN_DRIVER_H
#define EXEC_AGENT_RUN_DRIVER_H

#include "exec/agent/runtime/agent.h"

/* Takes T as far as it can go now. Never frees it. */
void run_advance(struct agent *a, struct agent_attempt *t);
/* Does that for all runs, and serves their timers. */
void run_driver_turn(struct agent *a);
/* When run_driver_turn has something to do, on CLOCK_BOOTTIME. */
int64_t run_driver_due(struct agent *a);

#endif
