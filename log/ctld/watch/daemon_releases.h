/* log/ctld/watch/daemon_releases.h: the releases of the agents and history servers that this controller has heard of.
 *
 * Nothing of this is in the log, because the cluster's own release could not store it. Agents report with each
 * heartbeat, and followers pass that on to the leader. Agents are tracked only while there is a release to adopt. */
#ifndef LOG_CTLD_WATCH_DAEMON_RELEASES_H
#define LOG_CTLD_WATCH_DAEMON_RELEASES_H

#include "log/ctld/runtime/ctld.h"

/* RELEASE is copied. It is NULL for an agent of 0.4.0 or earlier. Core thread, as are the next three. */
void ctl_releases_note_agent(const struct ctl *c, const char *node, int64_t agent_start_usec,
			     const Mu__AgentRelease *release);

/* NULL unless NODE has reported within ctl_releases_report_msec. Borrowed until the next report. */
const Mu__AgentRelease *ctl_releases_of_agent(const struct ctl *c, const char *node);

/* The time within which the leader hears of every working agent. */
int64_t ctl_releases_report_msec(const struct ctl *c);

void ctl_releases_forget_agents(void);

/* Notes REQUEST, a LogAsk, if it comes from a history server that does not know the latest events. Any thread. */
void ctl_releases_note_log_reader(const Mu__Request *request);

/* Whether such a request has come within the last few seconds. Any thread. */
bool ctl_releases_serves_old_history_server(void);

#endif
