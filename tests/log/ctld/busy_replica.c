/* See busy_replica.h. */
#include "tests/log/ctld/busy_replica.h"

#include "log/raft/replica.h"

static uint64_t iteration = 1;

uint64_t log_replica_busy_usec(const struct log_replica *r)
{
	return UINT64_MAX;
}

uint64_t log_replica_iteration(const struct log_replica *r)
{
	return iteration;
}

void busy_replica_next_iteration(void)
{
	iteration++;
}
