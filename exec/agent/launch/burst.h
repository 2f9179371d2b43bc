/* exec/agent/launch/burst.h: decides when batch jobs reuse the step daemons, cgroups and spool files of earlier ones.
 *
 * That saves a few milliseconds for each job, which matters only in a burst: a run of many starts without a pause.
 * At other times, a node keeps nothing of a finished job. Main thread only. */
#ifndef EXEC_AGENT_LAUNCH_BURST_H
#define EXEC_AGENT_LAUNCH_BURST_H

#include "exec/agent/runtime/agent.h"

enum {
	BURST_PAUSE_USEC = 2000000, /* ends a burst; also the time for which anything is kept unused */
	BURST_STARTS_AT_ONCE = 4,
	BURST_KEPT_MAX = 256 /* unused step daemons, and likewise cgroups and directories */
};

void burst_count_start(void);
/* Whether the batch script of T may reuse what earlier jobs have left, and leave something for later ones. */
bool burst_allows_reuse(const struct agent *a, const struct agent_attempt *t);
/* The controller orders many starts at once. The agent makes them a few at a time, and in between hears which scripts
 * have ended, so that later ones can use their step daemons and cgroups. True if T must wait to be given its turn. */
bool burst_awaits_turn(struct agent_attempt *t);
/* The run that has waited longest for its turn, or NULL. */
struct agent_attempt *burst_next_turn(const struct agent *a);

/* Whether T, which is over, was a short job of a burst that ran only its script and ended by itself. */
bool burst_was_plain_run(const struct agent_attempt *t);

#endif
