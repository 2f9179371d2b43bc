/* tests/sched/runner/repair_words.h: the scenario commands for node tests and repairs, and the leader's part in them. */
#ifndef TESTS_SCHED_REPAIR_WORDS_H
#define TESTS_SCHED_REPAIR_WORDS_H

#include "tests/sched/runner/story.h"

/* What MusterNodeTest does on a node. */
struct node_test {
	int64_t run_sec;
	int64_t cleanup_sec; /* from the order to end it until the node has released it */
	int exit_code;
};

bool act_nodetest(struct story *s, char **word);
bool act_repair(struct story *s, char **word);
bool act_review(struct story *s, char **word);

struct node_test repairs_test_on(const struct story *s, const char *node);
/* Logs the steps that are due, if there are any. */
bool repairs_review(struct story *s);
/* When the leader next reviews the nodes; INT64_MAX if it has no reason to. */
int64_t repairs_next_review_usec(const struct story *s);

#endif
