/* exec/agent/launch/burst.h: decides when batch jobs reuse the step daemons and cgroups of earlier ones.
 *
 * That saves a few milliseconds for each job, which matters only in a burst: a run of many starts without a pause.
 * At other times, a node keeps nothing of a finished job. Main thread only. */
#ifndef EXEC_AGENT_LAUNCH_BURST_H
#define EXEC_AGENT_LAUNCH_BURST_H

#include "exec/agent/runtime/agent.h"

enum {
	BURST_PAUSE_USEC = 2000000, /* ends a burst; also the time for which anything is kept unused */
	BURST_KEPT_MAX = 256	    /* unused step daemons, and likewise cgroups */
};

void burst_count_start(void);
/* Whether the batch script of T may reuse what earlier jobs have left, and leave something for later ones. */
bool burst_allows_reuse(const struct agent *a, const struct agent_attempt *t);

#endif
