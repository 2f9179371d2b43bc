/* log/ctld/runtime/drain_health.h: reports that a limit on automatic drains is in effect. Core thread. */
#ifndef LOG_CTLD_RUNTIME_DRAIN_HEALTH_H
#define LOG_CTLD_RUNTIME_DRAIN_HEALTH_H

#include "sched/sched.h"

/* Does its work at most once a second. STATE is NULL unless this controller leads, so that only one reports. */
void ctl_drain_health_check(const struct sch_state *state);

#endif
