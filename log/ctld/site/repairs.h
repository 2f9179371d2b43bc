/* log/ctld/site/repairs.h: the leader logs the steps of node tests and repairs (sched/repair.h), and runs MusterNodeRepair. */
#ifndef LOG_CTLD_SITE_REPAIRS_H
#define LOG_CTLD_SITE_REPAIRS_H

#include "log/ctld/runtime/ctld.h"

/* Core thread. Visits the nodes twice a second. */
void ctl_repairs_housekeeping(struct ctl *c);

#endif
