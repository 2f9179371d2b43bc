/* exec/agent/job_signals.h: sends a job's steps the signals of scancel, of a preemption and of --signal. */
#ifndef EXEC_AGENT_JOB_SIGNALS_H
#define EXEC_AGENT_JOB_SIGNALS_H

#include "exec/agent/runtime/agent.h"

/* Sends the signal of --signal, which a job gets once. */
void job_signals_warn(struct agent_attempt *t);
/* Whether a preemption must send that signal first. */
bool job_signals_owes_warning(const struct agent *a, const struct agent_attempt *t);
/* Sends the signal with which a preemption's GraceTime begins. */
void job_signals_begin_grace(const struct agent *a, struct agent_attempt *t);
/* Sends SENT to the steps that it is meant for. */
void job_signals_deliver(struct agent_attempt *t, const Mu__RunSignal *sent);

#endif
