/* exec/agent/timeouts.h: a time-out counts only time in which the awaited event could have happened. A job's time
 * limit is no time-out in this sense, and runs on. */
#ifndef EXEC_AGENT_TIMEOUTS_H
#define EXEC_AGENT_TIMEOUTS_H

#include "exec/agent/runtime/agent.h"

/* The loop turns at least this often, so a much longer gap is a pause: SIGSTOP, a suspended host or a stalled disk. */
enum { AGENT_TURN_MSEC = 1000 };

/* Extends time-outs by a pause since the last call, and restarts those that depend on the controllers while none
 * answers. Call it before acting on any of them. */
void agent_timeouts_extend(struct agent *a);

/* Fails the launch of each batch script whose input or output has not opened for a minute (exec/common/open_mark.h). */
void agent_timeouts_check_opening(struct agent *a);

#endif
