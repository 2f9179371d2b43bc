/* exec/agent/launch/replica_watch.h: whether the replicas on this node are ready, and how much they have to do.
 *
 * A replica is ready while its own processes, and no others, listen on the port that it has announced, and its health path answers.
 * Two failed checks in a row end that. The order says what the controllers believe, and the agent reports each difference, so
 * nothing here has to survive a restart. Main thread only. */
#ifndef EXEC_AGENT_LAUNCH_REPLICA_WATCH_H
#define EXEC_AGENT_LAUNCH_REPLICA_WATCH_H

#include "exec/agent/runtime/agent.h"

/* Call it once a second, after the runs' reports have been read. */
void replica_watch_tick(struct agent *a);
/* T has written the line "load". */
void replica_watch_set_load(struct agent_attempt *t, uint64_t load_milli);
/* Appends what is due to REPORT->steps, at most one element for each run. */
void replica_watch_report(struct agent *a, Mu__ReportAsk *report, struct mu_arena *arena);
/* The report was answered. DONE: it need not be repeated. */
void replica_watch_reported(struct agent_attempt *t, bool done);

#endif
