/* log/ctld/site/cron_access.c: see cron_access.h. */
#include "log/ctld/site/cron_access.h"

#include "log/ctld/commit/own_event.h"
#include "log/ctld/runtime/groups.h"
#include "log/ctld/runtime/post.h"
#include "log/os/diag.h"
#include "proto/value/cron.h"
#include "sched/recurring.h"

enum { TABLES_AT_A_TIME = 32, PAUSE_MSEC = 2000 };

static void propose_changes(struct ctl *c, const Mu__Author *owner, bool release)
{
	uint32_t jobs[MU_CRON_ENTRIES_MAX];
	Mu__JobHold hold = MU__JOB_HOLD__INIT;
	Mu__Event event = MU__EVENT__INIT;

	hold.job = jobs;
	hold.n_job = sch_cron_access_changes(c->st, owner, release, jobs);
	if (!hold.n_job)
		return;
	hold.has_lost_access = hold.lost_access = true;
	hold.has_by_admin = hold.by_admin = !release;
	hold.has_release = hold.release = release;
	event.kind_case = MU__EVENT__KIND_JOB_HOLD;
	event.job_hold = &hold;
	diag_info("The groups of user %s have changed: %s %zu scrontab jobs or services.", owner->user,
		  release ? "releasing" : "holding", hold.n_job);
	ctl_propose_own(c, &event);
}

static void check_table(struct ctl *c, uint32_t uid)
{
	MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};
	Mu__Author owner = MU__AUTHOR__INIT;
	struct mu_err err = {0};
	struct user_record user;

	owner.uid = uid;
	owner.operator_ = uid == c->slurm_uid;
	if (user_cache_get(uid, &arena, &user, &err) ||
	    ctl_groups_set_author(&owner, &user, CTL_PRIMARY_GROUP, &arena, &err))
		return;
	propose_changes(c, &owner, false);
	propose_changes(c, &owner, true);
}

void ctl_cron_access_housekeeping(struct ctl *c)
{
	static uint64_t next_uid;
	static int64_t resume_msec;
	uint32_t uid = 0;

	if (!c->leader_ready || c->suspect || ctl_mono_msec() < resume_msec)
		return;
	for (unsigned i = 0; i < TABLES_AT_A_TIME; i++) {
		if (!sch_next_crontab(c->st, next_uid, &uid)) {
			next_uid = 0;
			resume_msec = ctl_mono_msec() + PAUSE_MSEC;
			return;
		}
		check_table(c, uid);
		next_uid = (uint64_t)uid + 1;
	}
}
