/* exec/agent/runtime/run_failure.h: records why a run failed on this node, for its report. Main thread only. */
#ifndef EXEC_AGENT_RUNTIME_RUN_FAILURE_H
#define EXEC_AGENT_RUNTIME_RUN_FAILURE_H

#include "exec/agent/runtime/agent.h"

void run_failure_set(struct agent_attempt *t, enum mu_failure failure);
/* A new step is about to use NODE. An earlier step's failure to start there is forgotten: if the fault lasts, the
 * new step meets it too. */
void run_failure_step_begins(struct agent_attempt *t, const char *node);
void run_failure_step_ended(const struct agent *a, struct agent_attempt *t, const struct agent_step *s);
/* Keeps the status of this node's part of STEP unless it ended well, in case its srun cannot report it. */
void run_failure_part_ended(struct agent_attempt *t, uint32_t step, const Mu__StepEnd *end);

/* Called when a launch has failed. If others have failed just before it, sets t->facts.hold_usec. The run keeps
 * its resources until then, so that a broken node cannot work through the queue. */
void run_failure_pace(struct agent_attempt *t);

/* Completes REPORT, which has its cause and exit status already. BATCH is the script's end, or NULL. */
void run_failure_describe(const struct agent_attempt *t, const Mu__StepEnd *batch, Mu__AttemptEnded *report);

#endif
