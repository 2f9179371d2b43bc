/* sched/select/license_gaps.h: the quick test for licenses. */
#ifndef SCHED_SELECT_LICENSE_GAPS_H
#define SCHED_SELECT_LICENSE_GAPS_H

#include "sched/select/availability.h"

/* A lower bound of the starts in RANGE at which the licenses of VIEW are free for the whole length, beside running jobs
 * and the plans that VIEW respects. It leaves reservations out, so sch__line_licences may still refuse that start.
 * Returns RANGE->before_usec or later if there is none. Costs a sort of the jobs that have licenses. */
int64_t sch__license_gap(struct sch_line *line, const struct sch_view *view,
			 const struct sch_start_range *range);

struct sch_lic_change {
	int64_t at_usec;
	int64_t count; /* negative if licenses are given back */
};

/* Sorts by time, with what is given back first. A falling order at the end of CHANGES, as the running jobs have it in the
 * timeline's list, costs only one pass. */
void sch__sort_license_changes(struct sch_lic_change *changes, uint32_t count);

#endif
