/* log/ctld/commit/restore_hold.h: after a restore or recovery, holds the jobs that may have run in the lost part of the log.
 * See sched/restore_hold.h. Core thread. */
#ifndef LOG_CTLD_COMMIT_RESTORE_HOLD_H
#define LOG_CTLD_COMMIT_RESTORE_HOLD_H

#include "log/ctld/runtime/ctld.h"

/* Proposes the hold on the unfinished jobs that were submitted before position BEFORE_POS. */
void ctl_restore_hold_propose(struct ctl *c, uint64_t before_pos);

#endif
