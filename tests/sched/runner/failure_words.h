/* Scenario commands and arguments for failed launches and steps. */
#ifndef TESTS_SCHED_RUNNER_FAILURE_WORDS_H
#define TESTS_SCHED_RUNNER_FAILURE_WORDS_H

#include "tests/sched/runner/story.h"

/* Reads failure=, path= and launch= into REPORT. */
void story_failure(char **word, Mu__AttemptEnded *report);
/* xid=NUMBER and gpuerror=TEXT, both of GPU 0. */
void story_gpu_errors(struct story *s, char **word, Mu__AttemptEnded *report);
/* Reads unable= and health= into REGISTRATION. */
void story_node_health(struct story *s, char **word, Mu__NodeRegistered *registration);
bool act_step(struct story *s, char **word);
bool act_checkpoint(struct story *s, char **word);
/* phase JOB NODE NUMBER [since=SEC] */
bool act_phase(struct story *s, char **word);

/* progress JOB NODE [age=SEC] [pause=SEC] */
bool act_progress(struct story *s, char **word);
/* idle JOB NODE SEC [warned] */
bool act_idle(struct story *s, char **word);

bool act_time_limit(struct story *s, char **word);
bool act_result(struct story *s, char **word);

/* The stored state of a step of the latest run, or "none". */
const char *story_step_state(struct story *s, const Mu__JobRow *job, uint32_t id);
/* Its stored end, or 0. */
int64_t story_step_end_usec(struct story *s, const Mu__JobRow *job, uint32_t id);

#endif
