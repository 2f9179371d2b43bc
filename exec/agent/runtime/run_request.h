/* exec/agent/runtime/run_request.h: how the agent's modules ask for the end of a run.
 *
 * These functions only note the request. The run's state machine stores the cause and acts on it, later in the same
 * turn of the loop. The first cause counts. Main thread only. */
#ifndef EXEC_AGENT_RUNTIME_RUN_REQUEST_H
#define EXEC_AGENT_RUNTIME_RUN_REQUEST_H

#include "exec/agent/runtime/agent.h"

/* An end in the name of the job's user, with KillWait. CAUSE is an enum mu_end_cause. */
void run_request_end(struct agent_attempt *t, uint32_t cause);
/* An end without KillWait. DETAIL, which may be NULL, goes into the job's record. */
void run_request_kill(struct agent_attempt *t, uint32_t cause, const char *detail);
/* The run could not be launched. FAILURE decides what happens to the job and the node. */
void run_request_failure(struct agent_attempt *t, enum mu_failure failure, const char *detail);
/* Keeps DETAIL for the report of the run's end. */
void run_set_end_detail(struct agent_attempt *t, const char *detail);

#endif
