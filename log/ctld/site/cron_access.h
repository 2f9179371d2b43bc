/* log/ctld/site/cron_access.h: the leader holds the scrontab jobs of users who have left the groups that their partition
 * or reservation allows, and releases them when the users return. */
#ifndef LOG_CTLD_SITE_CRON_ACCESS_H
#define LOG_CTLD_SITE_CRON_ACCESS_H

#include "log/ctld/runtime/ctld.h"

/* Checks some tables. It never waits for the directory, and changes nothing for a user who cannot be looked up.
 * Core thread. */
void ctl_cron_access_housekeeping(struct ctl *c);

#endif
