/* sched/job/node_test.h: starts and ends the jobs that test nodes; see sched/state/node_test.h. */
#ifndef SCHED_JOB_NODE_TEST_H
#define SCHED_JOB_NODE_TEST_H

#include "sched/record/state.h"

enum { SCH_TEST_NODES_MAX = 2 };

/* Whether there is an ID and room for a further job. */
bool sch__test_has_room(const struct sch_state *st);

/* Starts the job of SUBMITTED as root, in PART and on the COUNT NODES, which must have no other test. The first is the one
 * that is tested. Returns its ID. */
uint32_t sch__test_start(struct sch_ev *ev, Mu__Submitted *submitted, struct sch_part *part,
			 struct sch_node *const *nodes, uint32_t count);

/* Cancels TEST, unless it has ended. TEST may be NULL. */
void sch__test_cancel(struct sch_ev *ev, struct sch_job *test, const char *why);

/* JOB is about to start on the COUNT nodes of ALLOC. Preempts their tests. */
void sch__tests_yield(struct sch_ev *ev, const struct sch_job *job, const struct sch_alloc *alloc,
		      uint32_t count);

/* N has released its test, so the jobs that have waited for that begin. If an Epilog has drained N, they go back to the
 * queue instead. */
void sch__test_released(struct sch_ev *ev, struct sch_node *n);

/* The test on N does not end, so the jobs that wait for that go back to the queue. */
void sch__test_stuck(struct sch_ev *ev, struct sch_node *n);

#endif
