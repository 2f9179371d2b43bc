/* log/ctld/view/keep.h: interface of keep.c. */
#ifndef LOG_CTLD_VIEW_KEEP_H
#define LOG_CTLD_VIEW_KEEP_H

#include "log/ctld/runtime/ctld.h"
#include "query/read/rollup_builder.h"

void ctl_keep_housekeeping(struct ctl *c);
/* Purges go by the time of the log. The next environment needs an entry of this time; 0: none does. */
int64_t ctl_keep_due_usec(const struct ctl *c);
/* Starts building V's usage roll-ups in the background, and logs the outcome. May return NULL. */
struct rollup_builder *ctl_rollups_start(struct view *v);

#endif
