/* log/ctld/commit/restore_hold.c: see restore_hold.h. */
#include "log/ctld/commit/restore_hold.h"

#include "log/ctld/commit/own_event.h"
#include "log/os/diag.h"
#include "proto/value/restore_hold.h"
#include "sched/bounds.h"
#include "sched/restore_hold.h"

void ctl_restore_hold_propose(struct ctl *c, uint64_t before_pos)
{
	MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};
	Mu__JobHold hold = MU__JOB_HOLD__INIT;
	Mu__Event event = MU__EVENT__INIT;
	uint32_t last_id = 0;

	hold.job = mu_arena_alloc(&arena, SCH_JOBS_PER_EVENT * sizeof *hold.job);
	hold.has_after_restore = hold.after_restore = true;
	hold.has_by_admin = hold.by_admin = true;
	event.kind_case = MU__EVENT__KIND_JOB_HOLD;
	event.job_hold = &hold;
	while ((hold.n_job = sch_restored_jobs(c->st, before_pos, last_id, hold.job))) {
		last_id = hold.job[hold.n_job - 1];
		ctl_propose_own(c, &event);
		ctl_propose_flush(c, true);
	}
	if (last_id)
		diag_info("Jobs that may already have run are held. Cancel those that have, and then "
			  "run " MU_RESTORE_RELEASE_COMMAND ".");
}
