/* sched/state/resv_overlap.h: what other reservations hold while a new or changed one would.
 *
 * The answer is found once for all nodes, so a request costs its nodes plus the reservations, not their product. */
#ifndef SCHED_STATE_RESV_OVERLAP_H
#define SCHED_STATE_RESV_OVERLAP_H

#include "sched/state/resv.h"

/* Whether one of the first times of WANT meets any time of OTHER. */
bool sch__resv_times_meet(const struct sch_resv *want, const struct sch_resv *other, int64_t now_usec);

/* From the first start to the last end of each reservation. Zero-initialize it; it is filled when it is first needed.
 * Free it whenever a reservation is removed or its times change. */
struct sch_resv_spans {
	struct mu_buf list;
};
void sch__resv_spans_free(struct sch_resv_spans *spans);

/* Zero-initialize it. */
struct sch_resv_taken {
	struct mu_bits whole; /* nodes, by rank */
	struct mu_map units;  /* struct sch_resv_units by rank, of nodes of which cores are held */
};
/* Adds to TAKEN what keeps WANT off a node. OLD is the reservation that WANT replaces, or NULL. */
void sch__resv_find_taken(const struct sch_state *st, struct sch_resv_spans *spans,
			  const struct sch_resv *want, const struct sch_resv *old,
			  struct sch_resv_taken *taken);
void sch__resv_taken_free(struct sch_resv_taken *taken);

#endif
