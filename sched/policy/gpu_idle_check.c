/* sched/policy/gpu_idle_check.c: see gpu_idle_check.h. */
#include "sched/policy/gpu_idle_check.h"

#include <string.h>

#include "proto/value/hang_limit.h"
#include "sched/record/require_level.h"

static bool is_discarded(ProtobufCBinaryData path)
{
	return path.len == strlen("/dev/null") && memcmp(path.data, "/dev/null", path.len) == 0;
}

static int check_limit(const struct sch_state *st, const Mu__JobSpec *spec, enum mu_hang_kind kind,
		       struct mu_err *err)
{
	enum { LAST_SIGNAL = 64 };
	static const enum sch_level first_level[] = {[MU_HANG_ALL_GPUS] = SCH_LEVEL_GPU_USAGE,
						     [MU_HANG_ANY_GPU] = SCH_LEVEL_NEW_FIELDS,
						     [MU_HANG_OUTPUT] = SCH_LEVEL_NEW_FIELDS,
						     [MU_HANG_START] = SCH_LEVEL_NEW_FIELDS,
						     [MU_HANG_PROGRESS] = SCH_LEVEL_PROGRESS};
	Mu__HangLimit limit = mu_hang_limit(spec, kind);
	const char *option = mu_hang_option(kind);

	if (!limit.sec)
		return 0;
	if (sch__require_level(st, first_level[kind], option, err))
		return MU_EINVAL;
	if (limit.signal > LAST_SIGNAL)
		return mu_fail(err, MU_EINVAL, "%s: there is no signal %u", option, limit.signal);
	if (!limit.signal && (!spec->batch || (spec->has_requeue && !spec->requeue)))
		return mu_fail(err, MU_EINVAL, "%s cannot requeue this job; name a signal, as in %s=10,TERM",
			       option, option);
	bool has_no_output =
	    is_discarded(spec->std_out) && (!spec->std_err.len || is_discarded(spec->std_err));

	if (kind == MU_HANG_OUTPUT && has_no_output)
		return mu_fail(err, MU_EINVAL, "%s cannot watch /dev/null; give --output a file", option);
	return 0;
}

int sch__gpu_idle_check(const struct sch_state *st, const Mu__JobSpec *spec, struct mu_err *err)
{
	int rc = 0;

	for (enum mu_hang_kind kind = 0; !rc && kind < MU_HANG_KINDS; kind++)
		rc = check_limit(st, spec, kind, err);
	return rc;
}
