/* log/raft/generation.h: the generation of a log. A cluster starts with generation 1, and gets a higher one whenever
 * its log continues from an earlier position. Positions are comparable only within a generation. */
#ifndef LOG_RAFT_GENERATION_H
#define LOG_RAFT_GENERATION_H

#include "log/raft/replica.h"

/* The generation that follows PREVIOUS: the time in microseconds, if that is higher. A counter would give the same
 * number to two restores of one backup. */
uint64_t log_generation_after(uint64_t previous);
/* Whether GENERATION is later than OTHER. One from the future is not: a wrong clock must not outrank all later restores. */
bool log_generation_supersedes(uint64_t generation, uint64_t other);

uint64_t log_generation(const struct log_replica *r);
/* Durably starts a new generation. R must be the only member. */
void log_generation_advance(struct log_replica *r);

#endif
