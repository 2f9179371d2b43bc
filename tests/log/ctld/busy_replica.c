/* Stands in for the replica in tests of the mailbox: the loop has always been busy for too long. */
#include "log/raft/replica.h"

uint64_t log_replica_busy_usec(const struct log_replica *r)
{
	return UINT64_MAX;
}
