/* cli/doctor/test_job.h: runs one of muster doctor's probes as a job, through srun. The functions block. */
#ifndef CLI_DOCTOR_TEST_JOB_H
#define CLI_DOCTOR_TEST_JOB_H

#include "cli/doctor/context.h"

enum { TEST_WAIT_SEC = 60 };

/* A series of jobs on the same nodes. */
struct test_jobs {
	struct doctor *d;
	const char *name;  /* of the jobs; each gets its number appended */
	const char *nodes; /* a host list */
	size_t node_count;
	char **options; /* the user's, for srun */
	size_t option_count;
	unsigned wait_sec;  /* for a job to start, and for its nodes to release it */
	bool is_acceptance; /* then a busy node or a missing GPU library is no fault */
	unsigned started;
};

struct test_run {
	int code;	     /* of srun; -1 if it did not end in time */
	const char *output;  /* of srun and the tasks */
	const char *message; /* the first line of that which is not from a probe */
};

/* Call this first. It removes the variables from which srun would take options or a job. */
void test_jobs_prepare(struct doctor *d);

/* The current row of the node NAME, or NULL with ERR. */
const Mu__NodeRow *test_find_node(struct doctor *d, const char *name, struct mu_err *err);
bool test_node_has_gpus(const Mu__NodeRow *node);

/* Runs muster doctor with WORDS as a job with OPTIONS. Both lists end with NULL. */
struct test_run test_job_run(struct test_jobs *jobs, const char *const *options, const char *const *words);

/* The rest of the line of RUN that has the words PROBE and KEY, or NULL. */
const char *test_run_value(struct test_jobs *jobs, const struct test_run *run, const char *probe,
			   const char *key);

/* Reports that the last job, which WHAT describes, gave no result. False if it was only skipped. */
bool test_job_report_failure(struct test_jobs *jobs, const struct test_run *run, const char *what);

/* The final record of job ID, or NULL if its nodes do not release it in time. */
const Mu__JobRow *test_job_wait_released(struct test_jobs *jobs, uint32_t id);

#endif
