/* exec/agent/runtime/attempt_record.h: interface of attempt_record.c. */
#ifndef EXEC_AGENT_RUNTIME_ATTEMPT_RECORD_H
#define EXEC_AGENT_RUNTIME_ATTEMPT_RECORD_H

#include "exec/agent/runtime/agent.h"

struct agent_attempt *agent_attempt_find(struct agent *a, uint32_t job, uint32_t attempt);
/* Something has happened for which the work of PHASE may be waiting. */
void agent_attempt_continue(struct agent_attempt *t, Mu__RunPhase phase);
/* After the agent was away, gives the commands that waited for it a moment to finish T before T times out. */
void agent_attempt_defer_time_out(struct agent_attempt *t);
void agent_attempt_save(struct agent_attempt *t, bool sync);
/* Saves the record of a new run. For one second it is overwritten in place, so a short run costs no disk write. After
 * that the timer replaces the file, which makes file systems write it out, and so does every later save. */
void agent_attempt_save_new(struct agent_attempt *t);
/* The same over the record in DIR, a directory in SPOOL that is about to become that of T. False if that fails. */
bool agent_attempt_save_new_in(struct agent_attempt *t, int spool, const char *dir);
void agent_attempt_save_timer(struct agent_attempt *t, int64_t now_boot_usec);
/* Before the files of STEP go: the record says by itself that its number was given. */
void agent_attempt_save_step(struct agent_attempt *t, uint32_t step);

#endif
