/* exec/agent/run_programs.h: the actions of exec/run/machine.h that run a site's program, and what follows from the
 * exit of any program. Main thread only. */
#ifndef EXEC_AGENT_RUN_PROGRAMS_H
#define EXEC_AGENT_RUN_PROGRAMS_H

#include "exec/agent/runtime/agent.h"

void run_do_prolog(struct agent *a, struct agent_attempt *t);
void run_do_epilog(struct agent *a, struct agent_attempt *t);
void run_do_check(struct agent *a, struct agent_attempt *t);

/* For agent.prog_finished. */
void agent_prog_finished(struct agent *a, struct agent_prog *p, bool good, int status, const char *detail);

#endif
