/* The scenario commands that play the leader and the node agents while virtual time passes. The agents act
 * on nothing but their orders (sch_orders), as real ones do. */
#ifndef TESTS_SCHED_RUNNER_AGENTS_H
#define TESTS_SCHED_RUNNER_AGENTS_H

#include "tests/sched/runner/story.h"

bool act_elapse(struct story *s, char **word);
bool act_outage(struct story *s, char **word);
/* To be called after each entry: finds the agents whose orders it may have changed. */
void agents_note_changes(struct story *s);
/* From now on, every script succeeds just as it reaches its time limit. */
void agents_run_to_limits(struct story *s);
bool agents_have_outage(const struct story *s);
struct faults *agents_faults(struct story *s); /* see faults.h */
void agents_close(struct story *s);

#endif
