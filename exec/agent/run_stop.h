/* exec/agent/run_stop.h: the actions of exec/run/machine.h that end a run and clean up after it. Main thread only. */
#ifndef EXEC_AGENT_RUN_STOP_H
#define EXEC_AGENT_RUN_STOP_H

#include "exec/agent/runtime/agent.h"

void run_do_stop(struct agent *a, struct agent_attempt *t);
void run_do_kill(struct agent *a, struct agent_attempt *t);
/* May wait some tens of milliseconds for processes to die. */
void run_do_clean(struct agent *a, struct agent_attempt *t);
void run_do_remove(struct agent *a, struct agent_attempt *t);

#endif
