/* proto/value/resume_times.h: the times from the ends of interrupted runs to their jobs' next starts. Pure.
 *
 * A job that has not started again has no such time, and neither has a further component of a heterogeneous job. */
#ifndef PROTO_VALUE_RESUME_TIMES_H
#define PROTO_VALUE_RESUME_TIMES_H

#include <stdint.h>

#include "proto/base/min_max.h"

struct mu_resume_times {
	uint64_t count;
	int64_t total_usec, longest_usec;
};

static inline struct mu_resume_times mu_resume_time(int64_t end_usec, int64_t next_start_usec)
{
	int64_t usec = MU_MAX(next_start_usec - end_usec, 0);

	return (struct mu_resume_times){.count = 1, .total_usec = usec, .longest_usec = usec};
}

static inline void mu_resume_times_add(struct mu_resume_times *sum, struct mu_resume_times more)
{
	sum->count += more.count;
	sum->total_usec += more.total_usec;
	sum->longest_usec = MU_MAX(sum->longest_usec, more.longest_usec);
}

/* TIMES must have at least one. */
static inline int64_t mu_resume_times_mean_usec(struct mu_resume_times times)
{
	return times.total_usec / (int64_t)times.count;
}

#endif
