/* tests/sched/runner/replica_words.h: what a node reports about a replica. */
#ifndef TESTS_SCHED_RUNNER_REPLICA_WORDS_H
#define TESTS_SCHED_RUNNER_REPLICA_WORDS_H

#include "tests/sched/runner/story.h"

bool act_replica(struct story *s, char **word);

#endif
