/* exec/agent/launch/job_groups.c: see job_groups.h. */
#include "exec/agent/launch/job_groups.h"

#include "exec/agent/runtime/attempt_record.h"
#include "exec/common/spool.h"
#include "log/auth/user_cache.h"
#include "log/os/diag.h"
#include "proto/config/conf.h"

/* Lists of groups are costly for the directory, so nodes read none until a job needs it. */
static bool reads_groups;

void job_groups_reset_cache(const struct agent *a)
{
	user_cache_reset((unsigned)mu_conf_GroupUpdateTime(a->live), reads_groups);
}

bool job_groups_resolve(const struct agent *a, struct agent_attempt *t)
{
	Mu__AttemptOrder *order = t->record->order;
	struct user_record user;

	if (!order->node_groups)
		return true;
	if (!reads_groups) {
		reads_groups = true;
		job_groups_reset_cache(a);
	}
	const struct user_job job = {.uid = order->uid,
				     .start_age_usec = exe_boot_usec() - t->record->begin_mono_usec,
				     .is_node = true};
	int code = user_cache_get_for_job(&job, &t->arena, &user);

	if (code == MU_EBUSY) {
		t->facts.work.retry_usec = exe_boot_usec() + EXE_ENV_RETRY_USEC;
		return false;
	}
	if (code) {
		diag_error(
		    "job %u: cannot look up the groups of uid %u on this node; using the controller's list",
		    order->job, order->uid);
	} else {
		order->groups = user.groups;
		order->n_groups = user.group_count;
	}
	order->has_node_groups = order->node_groups = false;
	agent_attempt_save(t, false);
	return true;
}
