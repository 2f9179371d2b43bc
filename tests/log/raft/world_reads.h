/* tests/log/raft/world_reads.h: the reads of one simulated server, carried as log/raft/replica_read.c carries them. */
#ifndef TESTS_LOG_WORLD_READS_H
#define TESTS_LOG_WORLD_READS_H

#include "log/raft/guard.h"
#include "tests/log/raft/sim_io.h"

enum { WORLD_READS_MAX = 64 };

struct world_read {
	uint64_t round;
	uint64_t least_pos; /* what it has to see */
};

struct world_reader {
	struct sim *sim;
	unsigned number;
	struct world_reader *all; /* by number */
	struct raft *raft;	  /* of the present process, like all that follows */
	struct log_guard *guard;
	bool lease; /* trust a lease instead of a round, which is unsafe with early elections */
	struct world_read waiting[WORLD_READS_MAX];
	unsigned count;
	struct {
		raft_term term;
		raft_time until;
	} vouched[SIM_MAX];
};

/* A read arrives at a leader. */
void world_read_begin(struct world_reader *reader, uint64_t least_pos);
/* Takes the oldest read if it may be answered now. */
bool world_read_take(struct world_reader *reader, uint64_t *ret_least_pos);

#endif
