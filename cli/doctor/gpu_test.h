/* cli/doctor/gpu_test.h: muster doctor --gpu-test: checks a node's GPUs with real jobs. */
#ifndef CLI_DOCTOR_GPU_TEST_H
#define CLI_DOCTOR_GPU_TEST_H

#include "cli/doctor/context.h"

/* Adds the findings to D's report. The COUNT OPTIONS are passed to srun. Blocks until the jobs have ended. */
void doctor_test_gpus(struct doctor *d, const char *node, size_t count, char **options);

#endif
