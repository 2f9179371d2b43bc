/* exec/agent/run_start.h: the actions of exec/run/machine.h that start a run and keep it going. Main thread only. */
#ifndef EXEC_AGENT_RUN_START_H
#define EXEC_AGENT_RUN_START_H

#include "exec/agent/runtime/agent.h"

void run_do_launch(struct agent *a, struct agent_attempt *t);
void run_do_adopt(struct agent *a, struct agent_attempt *t);
void run_do_follow(struct agent *a, struct agent_attempt *t);
void run_do_signal(struct agent *a, struct agent_attempt *t);

/* Whether T must still fetch its script or environment. Takes them from the cache if they are there. */
bool run_needs_blob(struct agent *a, struct agent_attempt *t);

#endif
