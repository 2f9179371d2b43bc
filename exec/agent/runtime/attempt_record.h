/* exec/agent/runtime/attempt_record.h: interface of attempt_record.c. */
#ifndef EXEC_AGENT_RUNTIME_ATTEMPT_RECORD_H
#define EXEC_AGENT_RUNTIME_ATTEMPT_RECORD_H

#include "exec/agent/runtime/agent.h"

struct agent_attempt *agent_attempt_find(struct agent *a, uint32_t job, uint32_t attempt);
void agent_attempt_save(struct agent_attempt *t, bool sync);
/* Before the files of STEP go: the record says by itself that its number was given. */
void agent_attempt_save_step(struct agent_attempt *t, uint32_t step);

#endif
