/* sched/service/scaling.c: see scaling.h. */
#include "sched/service/scaling.h"

#include "proto/base/min_max.h"

enum { MILLI = 1000 };

static void scale(struct sch_review *r, uint32_t replicas, int64_t lower_usec, uint32_t lower_count)
{
	Mu__ServiceAction *action = sch__act(r, SCH_ACTION(SCALE), r->service);

	SCH_SET(action, replicas, replicas);
	SCH_SET(action, lower_usec, lower_usec);
	SCH_SET(action, lower_count, lower_count);
}

void sch__follow_load(struct sch_review *r)
{
	const Mu__ServiceState *state = r->state;
	uint64_t load_milli = 0, target_milli = (uint64_t)r->terms->target_load * MILLI;
	size_t reports = 0;

	/* A range that replaces a fixed count begins there. */
	if (state->scaled != r->wanted) {
		scale(r, r->wanted, 0, 0);
		return;
	}
	SCH_EACH_REPLICA (replica, r, SCH_STAGE_LISTED) {
		load_milli += replica->row->load_milli;
		if (replica->row->reports_load)
			reports++;
	}
	uint64_t filled = (load_milli + target_milli - 1) / target_milli;
	uint32_t needed = (uint32_t)MU_MAX((uint64_t)r->terms->min_replicas,
					   MU_MIN(filled, (uint64_t)r->terms->max_replicas));

	if (needed > r->wanted || (needed == r->wanted && state->lower_usec)) {
		scale(r, needed, 0, 0);
		return;
	}
	/* A load that is not known is not a low one. */
	if (needed == r->wanted || !reports || reports < r->in[SCH_STAGE_LISTED].count)
		return;
	if (!state->lower_usec)
		scale(r, r->wanted, r->now_usec, needed);
	else if (needed > state->lower_count)
		scale(r, r->wanted, state->lower_usec, needed);
	else if (sch__has_come(r, state->lower_usec + r->terms->scale_down_sec * SCH_USEC))
		scale(r, MU_MAX(state->lower_count, r->terms->min_replicas), 0, 0);
}
