/* sched/policy/gpu_idle_check.c: see gpu_idle_check.h. */
#include "sched/policy/gpu_idle_check.h"
#include "sched/record/require_level.h"

int sch__gpu_idle_check(const struct sch_state *st, const Mu__JobSpec *spec, struct mu_err *err)
{
	enum { LAST_SIGNAL = 64 };

	if (!spec->gpu_idle_sec)
		return 0;
	if (sch__require_level(st, SCH_LEVEL_GPU_USAGE, "--gpu-idle", err))
		return MU_EINVAL;
	if (spec->gpu_idle_signal > LAST_SIGNAL)
		return mu_fail(err, MU_EINVAL, "--gpu-idle: there is no signal %u", spec->gpu_idle_signal);
	if (!spec->gpu_idle_signal && (!spec->batch || (spec->has_requeue && !spec->requeue)))
		return mu_fail(err, MU_EINVAL,
			       "--gpu-idle cannot requeue this job; name a signal, as in --gpu-idle=10,TERM");
	return 0;
}
