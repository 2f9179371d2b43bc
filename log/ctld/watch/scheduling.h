/* log/ctld/watch/scheduling.h: judges whether the leader's scheduling makes progress.
 *
 * Progress is a cycle that has ended, or a job that has started. Only what was applied counts, so the judgement does not
 * depend on why there is none. A slice that does not return is THREAD_STALLED instead (runtime/health.h). */
#ifndef LOG_CTLD_WATCH_SCHEDULING_H
#define LOG_CTLD_WATCH_SCHEDULING_H

#include "log/ctld/runtime/ctld.h"

/* Raises or clears SCHEDULING_STALLED. TURN_MSEC is for how long the process has run since the last call. Core thread. */
void ctl_scheduling_judge(const struct ctl *c, int64_t turn_msec);

#endif
