/* exec/agent/step_kill.h: step daemons that outlast the end of their job, as one does whose output file hangs. */
#ifndef EXEC_AGENT_STEP_KILL_H
#define EXEC_AGENT_STEP_KILL_H

#include "exec/agent/runtime/agent.h"

/* Sends SIGKILL to T's step daemons, also those of an earlier agent. True if it was the first for one of them. */
bool step_kill_daemons(struct agent_attempt *t);
/* Calls VISIT for each daemon that was killed and is still there. Returns their number. */
unsigned step_kill_survivors(const struct agent_attempt *t, exe_cgroup_visit visit, void *arg);
/* " (output on SOURCE)", which names the file system of the job's output, or "". Does not touch that file system. The
 * text is in the arena of T. */
const char *step_kill_output_mount(struct agent_attempt *t);

#endif
