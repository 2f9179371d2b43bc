/* sched/select/line_search.h: finds nodes and a start time for one job on the timeline. */
#ifndef SCHED_SELECT_LINE_SEARCH_H
#define SCHED_SELECT_LINE_SEARCH_H

#include "sched/select/timeline.h"

uint32_t sch__line_choose(struct sch_line *line, const struct sch_need *need, const struct mu_bits *nodes,
			  const struct mu_bits *required, int64_t from_usec, int64_t until_usec,
			  struct sch_pick *pick);
/* The earliest moment after now and before BEFORE (INT64_MAX: any) at which NEED has its places for LENGTH;
 * 0 when there is none or the tries are used up. */
int64_t sch__line_earliest(struct sch_line *line, const struct sch_need *need, const struct mu_bits *nodes,
			   const struct mu_bits *required, int64_t length_usec, int64_t before_usec,
			   struct sch_pick *pick, uint32_t *ret_count);

#endif
