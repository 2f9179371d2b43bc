/* cli/doctor/node_test.h: the part of the acceptance test that concerns one node. */
#ifndef CLI_DOCTOR_NODE_TEST_H
#define CLI_DOCTOR_NODE_TEST_H

#include "cli/doctor/test_job.h"

/* Tests the only node of JOBS, and adds the findings to the report. DIR is a new directory that the node should share
 * with this host, or "-". Returns whether the node runs jobs. */
bool node_test_run(struct test_jobs *jobs, const char *dir);

#endif
