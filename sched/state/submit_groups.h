/* sched/state/submit_groups.h: the jobs that have not ended, summed by all that decides in which QOS they count.
 * When a partition gets another QOS, the tallies move by these sums, and no job is visited. */
#ifndef SCHED_STATE_SUBMIT_GROUPS_H
#define SCHED_STATE_SUBMIT_GROUPS_H

#include "sched/record/state.h"

/* Names are borrowed, and NULL where there is none. */
struct sch_submit_group {
	const char *user, *account, *qos;
	const char *part[SCH_PARTS_PER_JOB];
	uint32_t part_count;
	uint32_t submits, accruing; /* as in struct sch_tally */
	bool leaving;		    /* they are completing */
};

/* J by itself, as a pending job. */
void sch__submit_group_of(const struct sch_job *j, struct sch_submit_group *ret);
/* Adds JOBS to their group, or with a negative SIGN takes them out. */
void sch__submit_groups_count(struct sch_state *st, const struct sch_submit_group *jobs, int sign);

/* Zeroed before the first call. The groups must not change during a walk. */
struct sch_submit_group_walk {
	const uint8_t *key;
	size_t len;
};
bool sch__submit_groups_next(const struct sch_state *st, struct sch_submit_group_walk *walk,
			     struct sch_submit_group *ret);

#endif
