/* log/ctld/site/time_zone.h: keeps the leader's time zone in the log, where scrontab entries are evaluated. Core thread. */
#ifndef LOG_CTLD_SITE_TIME_ZONE_H
#define LOG_CTLD_SITE_TIME_ZONE_H

#include "log/ctld/runtime/ctld.h"

/* Proposes this host's zone for the coming year unless the cluster state has it. Only on the leader. */
void ctl_time_zone_publish(struct ctl *c);
/* Does so after an election and once a minute, while there are tables. */
void ctl_time_zone_housekeeping(struct ctl *c);

#endif
