/* What a scenario expects and shows of the accounts' quotas. */
#ifndef TESTS_SCHED_RUNNER_QUOTA_WORDS_H
#define TESTS_SCHED_RUNNER_QUOTA_WORDS_H

#include "tests/sched/runner/story.h"

bool story_is_borrowing(struct story *s, uint32_t id);
/* expect quota ACCOUNT TRES KEY=VALUE... */
bool expect_quota(struct story *s, char **word);
/* Prints these lines for tests/site/properties, and then a dot:
 *
 *	quota ACCOUNT TRES EFFECTIVE USED BORROWED LENT HOMES|-
 *	job ID yes|no ACCOUNT|- SIGNAL_TIME|- END_TIME|- NODE/CPUS/MIB/GPUS...
 *
 * The latter is for each running job: whether it borrows, its reclaim, and what it holds. */
bool show_quotas(struct story *s);

#endif
