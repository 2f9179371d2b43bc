/* sched/job/restore_hold.c: see sched/restore_hold.h. */
#include "sched/restore_hold.h"

#include "proto/value/states.h"
#include "sched/bounds.h"
#include "sched/record/state.h"

size_t sch_restored_jobs(const struct sch_state *st, uint64_t before_pos, uint32_t after_id, uint32_t *ret)
{
	uint64_t id = after_id;
	size_t count = 0;

	for (const struct sch_job *j; count < SCH_JOBS_PER_EVENT && (j = sch__job_from(st, id + 1, &id));)
		if (!mu_job_state_ended(j->state) && j->submit_pos < before_pos)
			ret[count++] = j->id;
	return count;
}
