/* The scenario command `event`, which builds any event from the names of its protobuf fields. */
#ifndef TESTS_SCHED_RUNNER_EVENT_WORDS_H
#define TESTS_SCHED_RUNNER_EVENT_WORDS_H

#include "tests/sched/runner/story.h"

bool act_event(struct story *s, char **word);
/* Prints "level N", then "field EVENT .PATH TYPE" for every field of every event that a command can cause. */
void describe_events(void);

#endif
