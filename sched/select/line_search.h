/* sched/select/line_search.h: finds nodes and a start time for one job on the timeline. */
#ifndef SCHED_SELECT_LINE_SEARCH_H
#define SCHED_SELECT_LINE_SEARCH_H

#include "sched/select/availability.h"

/* What a job may use. */
struct sch_search {
	const struct sch_need *need;
	const struct sch_minimum *least; /* only the searches for offers read it */
	const struct mu_bits *nodes, *required;
	const struct sch_view *view;
};

/* Chooses nodes for a span of time. PICK has node_count places. Returns how many are used; 0: it does not fit. */
uint32_t sch__line_choose(struct sch_line *line, const struct sch_search *search, int64_t from_usec,
			  int64_t until_usec, struct sch_pick *pick);

/* Whether the nodes of PLAN are in service and have room for it throughout a span of time. */
bool sch__line_holds(struct sch_line *line, const struct sch_search *search, const struct sch_plan *plan,
		     int64_t from_usec, int64_t until_usec);

/* Whether one of SEARCH->nodes that is AMONG these has an offer within RANGE. */
bool sch__line_offers_any(struct sch_line *line, const struct sch_search *search,
			  const struct sch_start_range *range, const struct mu_bits *among);

/* How many nodes of the job must be on one leaf switch or base block; 0 if no such rule applies. */
uint32_t sch__leaf_unit(const struct sch_need *need, const struct sch_minimum *least);

/* The earliest start within RANGE, with its nodes in PICK; 0 if there is none.
 *
 * It goes through the nodes' offers in order of time, and runs node selection only when enough of them overlap. After
 * a selection has failed, starts less than bf_resolution apart count as one, and after many failures that distance
 * doubles each time. So the result may be later than possible, but an unbounded search does not give up. */
int64_t sch__line_earliest(struct sch_line *line, const struct sch_search *search,
			   const struct sch_start_range *range, struct sch_pick *pick, uint32_t *ret_count);

#endif
