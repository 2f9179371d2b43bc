/* sched/trace/queue.h: why a job was next, and which jobs it passed. */
#ifndef SCHED_TRACE_QUEUE_H
#define SCHED_TRACE_QUEUE_H

#include "sched/backfill/observer.h"
#include "sched/trace/facts.h"

/* Why JOB may go before the queue in SCOPE. The cause is TRACE_NONE if it has its place in the queue. */
struct sch_fact sch__trace_route(const struct sch_job *job, const struct sch_scope *scope);
/* Call this when the slice is complete. P has started or made a claim by that ROUTE, and ends at END_USEC. */
void sch__trace_queue(struct sch_cycle *c, const struct sch_placement *p, struct sch_fact route,
		      int64_t end_usec, struct sch_facts *facts);

#endif
