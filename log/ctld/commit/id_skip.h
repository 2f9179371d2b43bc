/* log/ctld/commit/id_skip.h: after a restore or recovery, skips the job IDs that the lost part of the log may have issued,
 * and has the jobs held that it may have run (restore_hold.h).
 *
 * Those jobs have left files such as slurm-ID.out. Nothing records how many there were, so the leader skips a margin and an
 * allowance for the time that was lost. It notes where it went on in KEY_ARCHIVE_SKIP_MARK in MusterKeyDir, which outlives
 * the state: "ID TIME_USEC". A later restore of an earlier state then skips the IDs of this one too. Core thread. */
#ifndef LOG_CTLD_COMMIT_ID_SKIP_H
#define LOG_CTLD_COMMIT_ID_SKIP_H

#include "log/ctld/runtime/ctld.h"

/* At the start, before root's rights are dropped: looks for the note STATE_IDS_LOST. It opens the mark in any case,
 * because a node can show later that the directory is an old copy. */
void ctl_id_skip_open(const struct ctl *c);
/* True until the skip and the holds are applied. No job may start meanwhile. */
bool ctl_id_skip_is_due(void);
/* True from the proposal of the holds until they are applied. A query would miss them meanwhile. */
bool ctl_id_skip_awaits_holds(const struct ctl *c);
/* Proposes the skip, which must be due, and removes the note once it is applied. A new leader calls this before it admits a request.
 * The holds wait while the feature version is about to rise, because they would lose their mark. */
void ctl_id_skip_housekeeping(struct ctl *c, bool version_is_settled);

#endif
