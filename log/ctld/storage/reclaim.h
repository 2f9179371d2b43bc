/* log/ctld/storage/reclaim.h: frees the disk space of purged history, and of damaged files that were replaced. */
#ifndef LOG_CTLD_STORAGE_RECLAIM_H
#define LOG_CTLD_STORAGE_RECLAIM_H

#include "log/ctld/runtime/ctld.h"

/* Core thread. The work runs on a thread of its own. */
void ctl_reclaim_housekeeping(struct ctl *c);
/* Cancels the work and waits for it. Call before closing the view. */
void ctl_reclaim_stop(void);

#endif
