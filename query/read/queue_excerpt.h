/* query/read/queue_excerpt.h: the present state for muster why and muster gpus, from the rows in memory.
 *
 * It has the whole cluster with all running jobs. Of a long queue it has only a bounded part: the job in question with
 * those that it depends on, the planned jobs, and the front of the queue, where that job's own partitions, user and account
 * get the most room. So the cost of loading it does not grow with the queue. */
#ifndef QUERY_READ_QUEUE_EXCERPT_H
#define QUERY_READ_QUEUE_EXCERPT_H

#include "query/store/live.h"

struct queue_excerpt {
	struct sch_state *state;
	uint32_t left_out;	 /* pending jobs */
	uint32_t ahead_left_out; /* about so many of those are ahead of the job */
	int64_t steps;		 /* what it has cost; see sched/why.h */
};

/* It also has the job OTHER_ID. Both IDs may be 0. Returns 0 or an error, and RET needs queue_excerpt_done in either case. */
int queue_excerpt_load(const struct live *live, uint32_t job_id, uint32_t other_id, struct queue_excerpt *ret,
		       struct mu_err *err);
/* The same with much more of the queue, and with the jobs that DEPENDENCY names, which may be NULL. */
int queue_excerpt_load_for_forecast(const struct live *live, const char *dependency,
				    struct queue_excerpt *ret, struct mu_err *err);
void queue_excerpt_done(struct queue_excerpt *excerpt);

#endif
