/* exec/agent/agent_hold.h: interface of agent_hold.c. */
#ifndef EXEC_AGENT_AGENT_HOLD_H
#define EXEC_AGENT_AGENT_HOLD_H

#include "exec/agent/runtime/agent.h"

/* C becomes a holder of T. 0, or MU_ELIMIT. */
int agent_hold_add(struct agent *a, struct agent_attempt *t, struct agent_client *c,
		   enum agent_client_kind kind, uint32_t step, struct mu_err *err);
void agent_hold_frame(struct agent *a, struct agent_client *c, const struct stream_frame *f);
/* C, whose STREAM_LEAD is in c->ask, leads its step again; true when C stays. */
bool agent_hold_lead(struct agent *a, struct agent_client *c);
/* Ends leads of T that nobody leads any more. */
void agent_hold_timer(struct agent_attempt *t, int64_t now_boot_usec);
int64_t agent_hold_due(const struct agent_attempt *t);
void agent_hold_lost(struct agent *a, struct agent_client *c);			/* its connection ended */
void agent_hold_over(struct agent *a, struct agent_attempt *t, uint32_t cause); /* tells T's holders */
void agent_tell_preempted(struct agent_attempt *t);
/* Answers C's STREAM_NOTIFY: the text goes to the job's batch script, or else to its holders and steps. */
void agent_hold_notify(struct agent *a, struct agent_client *c);
/* A lead with its parts; ORDER lies in ARENA, which the step takes over. */
struct agent_step *agent_lead_add(struct agent_attempt *t, Mu__StepOrder *order, struct mu_arena arena,
				  Mu__StepPart **part, size_t count);
void agent_lead_save(const struct agent_attempt *t, const struct agent_step *s); /* for the next agent */
/* Takes up the lead that an earlier agent left in the file NAME of DIR. If it has not ended, its srun has
 * AGENT_HOLD_GRACE_USEC to come again. */
void agent_lead_recover(struct agent *a, struct agent_attempt *t, int dir, const char *name);
/* Removes the record of S, whose end a controller has. */
void agent_lead_forget(const struct agent_attempt *t, const struct agent_step *s);
/* T ends for CAUSE. Its leads do so AT_ONCE, or when their sruns have told what the tasks used, within KillWait. */
void agent_leads_end(struct agent *a, struct agent_attempt *t, uint32_t cause, bool at_once);

#endif
