/* exec/agent/launch/job_notices.h: messages for the salloc and srun commands of a run. */
#ifndef EXEC_AGENT_LAUNCH_JOB_NOTICES_H
#define EXEC_AGENT_LAUNCH_JOB_NOTICES_H

#include "exec/agent/runtime/agent.h"

/* Sends TEXT to the output or terminal of T, whose first node this is. */
void agent_notify_job(struct agent *a, struct agent_attempt *t, const char *text);
/* The same, but if T discards its output, as the job of an editor session does, to each of its steps on this node. */
void agent_warn_job(struct agent *a, struct agent_attempt *t, const char *text);
/* Tells T's salloc, and the srun of each of its steps on this node. */
void agent_tell_node_failed(struct agent *a, struct agent_attempt *t, const char *node);
/* An srun or salloc connects only after the Prolog. This delivers the messages that came earlier. */
void agent_tell_early_notices(struct agent *a, struct agent_attempt *t);

#endif
