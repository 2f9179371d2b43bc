/* log/ctld/site/power.h: the leader runs ResumeProgram, SuspendProgram and ResumeFailProgram, and RebootProgram
 * under reboot_from_controller, for the nodes that the state marks (sched/node/power.h). */
#ifndef LOG_CTLD_SITE_POWER_H
#define LOG_CTLD_SITE_POWER_H

#include "log/ctld/runtime/ctld.h"

/* Core thread. Takes constant time unless a program is due. */
void ctl_power_housekeeping(struct ctl *c);

#endif
