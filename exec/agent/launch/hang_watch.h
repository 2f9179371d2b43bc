/* exec/agent/launch/hang_watch.h: times what a run does on this node against its hang limits. The result is a set of
 * signs (proto/value/hang_limit.h) in the run's record. They travel with the reports of run_gpus.h, and the
 * controllers decide (sched/job/hang.h).
 *
 * Time counts only while the run goes on and the agent watches it. Nothing here blocks: the batch step's daemon
 * looks at the output files, and while it does not answer, the output counts as not growing. */
#ifndef EXEC_AGENT_LAUNCH_HANG_WATCH_H
#define EXEC_AGENT_LAUNCH_HANG_WATCH_H

#include "exec/agent/runtime/agent.h"

/* Also takes the jobs' own reports (run_progress.h). */
void hang_watch_timer(struct agent *a);
/* When hang_watch_timer must next be called, on CLOCK_BOOTTIME; INT64_MAX: never. */
int64_t hang_watch_due(const struct agent *a);
/* Takes the PAYLOAD of an EXE_SHEPHERD_OUTPUT frame from T's batch step. */
void hang_watch_hear(struct agent_attempt *t, struct mu_view payload);
bool hang_watch_limits_differ(const struct agent_attempt *t, const Mu__AttemptOrder *order);
/* Changed limits count anew, so all nodes know them before any is reached. The caller saves the record. */
void hang_watch_restart(struct agent_attempt *t);
/* Whether the signs of T must wait. After an outage of the controllers, nodes that know the job to be alive report first. */
bool hang_watch_delays_report(const struct agent *a, const struct agent_attempt *t);

#endif
