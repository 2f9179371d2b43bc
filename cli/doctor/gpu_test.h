/* cli/doctor/gpu_test.h: muster doctor --gpu-test: checks a node's GPUs with real jobs. */
#ifndef CLI_DOCTOR_GPU_TEST_H
#define CLI_DOCTOR_GPU_TEST_H

#include "cli/doctor/test_job.h"

/* Runs a job with one of the GPUs of NODE, one with none and one with all, and reports what they show. */
void gpu_test_run(struct test_jobs *jobs, const Mu__NodeRow *node);

/* Adds the findings to D's report. The COUNT OPTIONS are passed to srun. Blocks until the jobs have ended. */
void doctor_test_gpus(struct doctor *d, const char *node, size_t count, char **options);

#endif
