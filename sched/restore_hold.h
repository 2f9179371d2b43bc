/* sched/restore_hold.h: the hold on the jobs that may have run in a lost part of the log.
 *
 * The leader names every unfinished job in a JobHold with after_restore. That sets JobRow.was_restored, and unless the
 * job is held already, JobRow.held_after_restore. A pending job is then held at once, and any other when it is requeued.
 * A release with after_restore acts only on the jobs that have that mark, and that are pending or whose first node the
 * leader has heard. Any other hold, release or requeue of a job removes its mark. */
#ifndef SCHED_RESTORE_HOLD_H
#define SCHED_RESTORE_HOLD_H

#include "sched/sched.h"

#define SCH_RESTORE_HOLD_DETAIL "held after a restore: it may already have run"

/* Lists the unfinished jobs with IDs above AFTER_ID that were submitted before position BEFORE_POS, in ascending order.
 * RET has room for SCH_JOBS_PER_EVENT. Returns their number. */
size_t sch_restored_jobs(const struct sch_state *st, uint64_t before_pos, uint32_t after_id, uint32_t *ret);

#endif
