/* tests/sched/runner/recurring_words.h: the scenario commands for scrontab and strigger. */
#ifndef TESTS_SCHED_RUNNER_RECURRING_WORDS_H
#define TESTS_SCHED_RUNNER_RECURRING_WORDS_H

#include "tests/sched/runner/story.h"

bool act_crontab(struct story *s, char **word);
bool act_zone(struct story *s, char **word);
bool act_trigger(struct story *s, char **word);

#endif
