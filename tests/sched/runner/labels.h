/* Names for jobs in a scenario, so that a line keeps its meaning when other lines are removed. */
#ifndef TESTS_SCHED_RUNNER_LABELS_H
#define TESTS_SCHED_RUNNER_LABELS_H

#include "tests/sched/runner/story.h"

/* What a job's script does if nothing ends it. */
struct job_script {
	int64_t run_sec;
	int32_t exit_code;
};

/* Replaces each $NAME in WORD by job IDs. False if a name stands for no job. */
bool labels_expand(struct story *s, char **word);
/* Records the words as=, runs= and exit= of the request that created JOB. */
void labels_note_job(struct story *s, uint32_t job, char **word);
/* NULL if the request of JOB had no runs=. */
const struct job_script *labels_script(const struct story *s, uint32_t job);
void labels_close(struct story *s);

#endif
