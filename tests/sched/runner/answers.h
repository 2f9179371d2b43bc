/* The scenario command `answers`, which puts what muster why says about pending jobs to the test. */
#ifndef TESTS_SCHED_RUNNER_ANSWERS_H
#define TESTS_SCHED_RUNNER_ANSWERS_H

#include "proto/schema/why.pb-c.h"
#include "tests/sched/runner/story.h"

/* The steps of one answer, for each function of sched/why.h. */
#define WHY_STEPS (&(int64_t){SCH_WHY_STEPS})

/* The explanation of job ID with its expected start, in the story's arena; NULL if it is not pending. */
Mu__WaitRow *answer_explain(struct story *s, uint32_t id);

/* Works in child processes, so the scenario goes on as if the line were absent. Prints "count NAME N" lines. */
bool act_answers(struct story *s, char **word);

/* Compares the statements of WAIT with the rows of the state. Returns the first false one, or NULL. */
const char *answer_false_obstacle(struct story *s, const Mu__WaitRow *wait, const Mu__Obstacle *o);
const char *answer_false_statement(struct story *s, const Mu__WaitRow *wait);

/* The default text of muster why, in the story's arena (looks.c). */
const char *answer_text(struct story *s, const Mu__WaitRow *wait);

#endif
