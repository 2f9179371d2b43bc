/* sched/state/checkpoint.c: see checkpoint.h. */
#include "sched/state/checkpoint.h"

#include "sched/state/digest.h"
#include "sched/state/het_lookup.h"

void sch__checkpoint_record(struct sch_state *st, const struct sch_job *j, uint32_t sec, int64_t now_usec)
{
	for (uint32_t k = 0; sec && k < sch__het_size(j); k++) {
		struct sch_job *part = sch__het_part(st, j, k);

		if (!part || !(sch__lives(part) || part->state == JOB_COMPLETING))
			continue;
		int64_t until_usec = part->state == JOB_SUSPENDED ? part->run->suspend_usec : now_usec;
		int64_t ran_sec = (until_usec - sch__run_since(part)) / SCH_USEC;
		int64_t saved_sec = sec < ran_sec ? sec : ran_sec;

		if (saved_sec < 1) /* It was made in the first second, and 0 stands for none. */
			saved_sec = 1;
		if (saved_sec <= part->run->checkpoint_sec)
			continue;
		part->run->checkpoint_sec = (uint32_t)saved_sec;
		sch__touch(st, &part->rec);
	}
}
