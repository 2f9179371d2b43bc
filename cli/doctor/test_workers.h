/* cli/doctor/test_workers.h: runs the parts of the acceptance test side by side, and ends them on a signal.
 *
 * Each part has a worker: muster doctor in a process group of its own, with its srun commands. A worker tests one node,
 * or the network between several, and writes its findings to standard output. */
#ifndef CLI_DOCTOR_TEST_WORKERS_H
#define CLI_DOCTOR_TEST_WORKERS_H

#include "cli/doctor/node_findings.h"
#include "cli/doctor/test_job.h"

#define TEST_WORKER_WORD "acceptance-worker"

struct test_part {
	const char *const *node;
	size_t node_count;
	const char *partition; /* NULL: the default */
	bool runs_jobs;	       /* the result: its nodes can take part in further tests */
};

/* From now on SIGINT, SIGTERM and SIGHUP only end the workers. */
void test_workers_catch_signals(void);
/* The signal that has come, or 0. */
int test_workers_signal(void);

/* Runs the COUNT PARTS with the options and wait of SETTINGS, and adds to FINDINGS. The names of their jobs begin with
 * that of SETTINGS. DIR is as for node_test_run. */
void test_workers_run(const struct test_jobs *settings, const char *dir, struct test_part *parts,
		      size_t count, struct node_findings *findings);

/* The worker. Returns its exit code. */
int test_worker_main(struct doctor *d, size_t count, char **words);

#endif
