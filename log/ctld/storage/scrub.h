/* log/ctld/storage/scrub.h: a thread that slowly verifies the stored log and view, over and over. It reports damage
 * to the view with view_set_damaged. */
#ifndef LOG_CTLD_STORAGE_SCRUB_H
#define LOG_CTLD_STORAGE_SCRUB_H

#include "log/ctld/runtime/ctld.h"
#include "log/raft/log_scan.h"

void ctl_scrub_start(struct ctl *c);
/* Call before closing the view. */
void ctl_scrub_stop(void);
/* The latest result for the log; all zero before the first. Any thread. */
struct log_scan ctl_scrub_log(void);

#endif
