/* log/raft/generation.c: see generation.h. */
#include "log/raft/generation.h"

#include "log/os/clock.h"
#include "log/raft/replica_int.h"

uint64_t log_generation_after(uint64_t previous)
{
	int64_t now_usec = clock_wall_usec();

	return now_usec > 0 && (uint64_t)now_usec > previous ? (uint64_t)now_usec : previous + 1;
}

bool log_generation_supersedes(uint64_t generation, uint64_t other)
{
	enum { CLOCK_TOLERANCE_USEC = 300000000 };

	return generation > other && generation <= (uint64_t)(clock_wall_usec() + CLOCK_TOLERANCE_USEC);
}

uint64_t log_generation(const struct log_replica *r)
{
	return r->self.generation;
}

void log_generation_advance(struct log_replica *r)
{
	r->self.generation = log_generation_after(r->self.generation);
	replica_store(r);
	r->reset_links = true;
}
