/* sched/backfill/node_refusal.h: why a search of the scheduler cannot have a node. The trace of a decision and the explanation
 * of a wait both read it from here. */
#ifndef SCHED_BACKFILL_NODE_REFUSAL_H
#define SCHED_BACKFILL_NODE_REFUSAL_H

#include "proto/value/trace_cause.h"
#include "sched/backfill/observer.h"

struct sch_node_refusal {
	enum mu_trace_cause cause;   /* TRACE_NONE: the node has room */
	const char *name;	     /* as the row of trace.def uses it; borrowed from the state */
	const struct sch_resv *resv; /* that is in the way */
	const struct sch_job *job;   /* the pending job in the way */
	int64_t time_usec;	     /* of its plan */
};

/* The first test that WANT fails on its node. */
struct sch_node_refusal sch__node_refusal(struct sch_cycle *c, const struct sch_placement *p,
					  const struct sch_observed_search *search,
					  const struct sch_pick *want);
/* The rooms as SEARCH sees them. */
struct sch_overlay sch__searched_rooms(struct sch_cycle *c, const struct sch_observed_search *search);
/* The TRACE_NO_FREE_ cause for which WANT does not fit beside what ROOM has taken, else TRACE_NONE. */
enum mu_trace_cause sch__shortage(const struct sch_need *need, const struct sch_pick *want,
				  const struct sch_room *room);

bool sch__has_gpu_type(const struct sch_node *n, const char *type);

#endif
