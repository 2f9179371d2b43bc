/* exec/agent/resync.h: following a log that was restored, or that of a cluster that was set up anew.
 *
 * Runs that both logs have go on. All others are killed and never reported, because their IDs may now mean other jobs.
 * The node registers, and starts jobs again, only when they are gone. See log/ctld/runtime/generation.h. */
#ifndef EXEC_AGENT_RESYNC_H
#define EXEC_AGENT_RESYNC_H

#include "exec/agent/runtime/agent.h"

/* Begins a resync if REPLY, from the poll link, asks for one. Fails if its orders are older than those already followed,
 * or if it comes from another cluster, which gets the node only if an administrator has meant that and the node's jobs
 * have ended, or after slurmd -c. */
int resync_check_reply(struct agent *a, const Mu__Reply *reply, struct mu_err *err);
/* Compares the held runs with SET, before it is applied. Does nothing outside a resync. */
void resync_runs(struct agent *a, const Mu__OrderSet *set);

#endif
