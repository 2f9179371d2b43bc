/* cli/doctor/peer_test.h: the part of the acceptance test in which the nodes of one job reach each other by name. */
#ifndef CLI_DOCTOR_PEER_TEST_H
#define CLI_DOCTOR_PEER_TEST_H

#include "cli/doctor/test_job.h"

/* NAMES are the nodes of JOBS, of which there are at least two. Adds the findings to the report. */
void peer_test_run(struct test_jobs *jobs, char *const *names);

#endif
