/* exec/agent/gpu_start.h: a run that has been given to this node starts only when its own GPUs are healthy.
 *
 * A Prolog or the previous Epilog may just have reset a GPU, so one on an NVLink fabric is checked before every start.
 * The others count as they were last seen. */
#ifndef EXEC_AGENT_GPU_START_H
#define EXEC_AGENT_GPU_START_H

#include "exec/agent/runtime/agent.h"

enum gpu_start {
	GPU_START_NOW,
	GPU_START_LATER,    /* t->facts.work.retry_usec says when to ask again */
	GPU_START_ELSEWHERE /* waiting is in vain, and the job can be requeued */
};

/* For T, whose Prolog has ended. With GPU_START_ELSEWHERE, RET_REASON is in T's arena. Does not block. */
enum gpu_start gpu_start_check(struct agent *a, struct agent_attempt *t, char **ret_reason);

#endif
