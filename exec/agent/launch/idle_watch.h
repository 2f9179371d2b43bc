/* exec/agent/launch/idle_watch.h: times a run's idle GPUs on this node against the site's IdleGpuTime, and warns the job.
 * sched/state/idle_mark.h has the controllers' part.
 *
 * Only an unbroken series of samples counts. Nothing is saved, so a restarted agent begins anew. A node on which the job has
 * no GPU is idle unless the job has announced a pause there. Main thread only. */
#ifndef EXEC_AGENT_LAUNCH_IDLE_WATCH_H
#define EXEC_AGENT_LAUNCH_IDLE_WATCH_H

#include "exec/agent/runtime/agent.h"
#include "exec/hardware/gpu_meter.h"

/* Takes a sample of the COUNT whole GPUs of T. */
void idle_watch_sample(struct agent_attempt *t, const struct gpu_reading *reading, size_t count);
/* Call it after hang_watch_timer, which reads the jobs' pauses. */
void idle_watch_timer(struct agent *a);
/* T has a new order. If that preempts it for its idle GPUs, tells it so. */
void idle_watch_follow(struct agent *a, struct agent_attempt *t);
/* Appends to REPORT->steps what the orders show that the controllers lack, at most one element for each run. */
void idle_watch_report(struct agent *a, Mu__ReportAsk *report, struct mu_arena *arena);

#endif
