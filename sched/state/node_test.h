/* sched/state/node_test.h: the jobs that test nodes (sch_job.is_node_test).
 *
 * The scheduler does not see such a job: it is in no queue, tally or index of running jobs, takes nothing of its nodes' rooms,
 * and is sch_node.test instead of one of their holds. So a test changes no decision. A job that starts on its node ends it, and
 * begins when the node has cleaned up (sched/job/node_test.h). */
#ifndef SCHED_STATE_NODE_TEST_H
#define SCHED_STATE_NODE_TEST_H

#include "sched/record/state.h"

/* The run of TEST has just ended. Stores its result in the record of the node that it has tested. */
void sch__test_store_result(struct sch_ev *ev, const struct sch_job *test);

/* The GPUs that a test gets on N: all that are not drained. They are in its orders only, because N's inventory may change
 * under it. */
uint32_t sch__test_gpu_count(const struct sch_node *n);
void sch__test_add_gpus(const struct sch_node *n, Mu__AllocNode *row, struct mu_arena *arena);

#endif
