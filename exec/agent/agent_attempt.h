/* exec/agent/agent_attempt.h: interface of agent_attempt.c. */
#ifndef EXEC_AGENT_AGENT_ATTEMPT_H
#define EXEC_AGENT_AGENT_ATTEMPT_H

#include "exec/agent/runtime/agent.h"

void agent_apply(struct agent *a, const Mu__OrderSet *set);
struct agent_attempt *agent_attempt_add(struct agent *a, Mu__AttemptRecord *record_in_arena,
					struct mu_arena arena);
void agent_attempt_begin(struct agent *a,
			 struct agent_attempt *t); /* recorded: asks for what it needs, or runs */
void agent_attempt_blobs(struct agent *a, struct agent_attempt *t); /* runs it if all its blobs are here */
/* Ends a run that could not be launched. FAILURE decides what happens to the job and the node. */
void agent_attempt_fail(struct agent *a, struct agent_attempt *t, enum mu_failure failure,
			const char *detail);
void agent_attempt_end(struct agent *a, struct agent_attempt *t, uint32_t cause, uint32_t by_uid,
		       bool at_once);
void agent_attempt_step_ended(struct agent *a, struct agent_attempt *t, struct agent_step *s);
void agent_attempt_settle(struct agent *a, struct agent_attempt *t); /* finishes what has no step left */
void agent_attempts_timer(struct agent *a);
int64_t agent_attempts_due(struct agent *a);
void agent_attempt_forget(struct agent *a, struct agent_attempt *t);
/* Ends a run that had started and whose record is gone as a node failure, after killing what is left of it. */
void agent_attempt_lost(struct agent *a, const Mu__AttemptOrder *order);

/* The site's prolog and epilog for T have ended. */
void agent_attempt_prolog_ended(struct agent *a, struct agent_attempt *t, bool good, const char *detail);
void agent_attempt_epilog_ended(struct agent *a, struct agent_attempt *t, bool good, const char *detail);
void agent_step_free(struct agent_step *s); /* the caller has taken it from its list */
/* All that is due at some part of T's time limit, anew. */
void agent_attempt_limits(struct agent_attempt *t);

#endif
