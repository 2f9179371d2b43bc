/* sched/state/resv_index.h: the reservations in order of their first start, so that a question about a span of time
 * looks only at those that begin before its end.
 *
 * The index is a cache of the rows. It is built on demand and dropped at the end of each event that changes a
 * reservation, so such an event must not use it. */
#ifndef SCHED_STATE_RESV_INDEX_H
#define SCHED_STATE_RESV_INDEX_H

#include "sched/state/resv.h"

struct sch_resv_entry {
	int64_t start_usec; /* INT64_MIN if it floats */
	const struct sch_resv *resv;
};

struct sch_resv_index {
	bool has_cores; /* some reservation holds parts of nodes */
	bool has_active_magnetic, has_licenses;
	uint32_t count;
	struct sch_resv_entry entry[];
};

/* Valid until the state changes. */
struct sch_resv_index *sch__resv_index(const struct sch_state *st);
/* How many entries start before UNTIL_USEC. */
uint32_t sch__resvs_before(const struct sch_state *st, int64_t until_usec);

#endif
