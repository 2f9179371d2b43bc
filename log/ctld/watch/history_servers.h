/* log/ctld/watch/history_servers.h: whether a history server of the previous release reads this controller's log.
 *
 * Such a server would stop at the event that raises the feature version. Any thread may call these functions. */
#ifndef LOG_CTLD_WATCH_HISTORY_SERVERS_H
#define LOG_CTLD_WATCH_HISTORY_SERVERS_H

#include <stdbool.h>

#include "proto/schema/wire.pb-c.h"

/* A history server that keeps up asks once a second, and turns to another controller a second after an error. */
enum { CTL_HISTORY_SERVER_MSEC = 5000 };

/* Call it for each request for log entries. Only history servers give their feature version in it. */
void ctl_history_servers_note(const Mu__LogAsk *ask);

/* Whether one that lacks this release's feature version has asked within CTL_HISTORY_SERVER_MSEC. */
bool ctl_history_servers_include_old(void);

#endif
