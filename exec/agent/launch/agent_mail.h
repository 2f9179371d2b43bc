/* exec/agent/launch/agent_mail.h: interface of agent_mail.c. */
#ifndef EXEC_AGENT_LAUNCH_AGENT_MAIL_H
#define EXEC_AGENT_LAUNCH_AGENT_MAIL_H

#include "exec/agent/runtime/agent.h"

/* The mail that ORDER wants, about a job that this node never had; texts are made in ARENA. SHOWN as for a program.
 * RET_RUNNING is false where there is nothing to wait for. 0, or why it cannot be sent. */
int agent_mail_errand(struct agent *a, const struct agent_attempt *shown, const Mu__ErrandOrder *order,
		      struct mu_arena *arena, bool *ret_running, struct mu_err *err);
void agent_mail_begin(struct agent *a, struct agent_attempt *t);
/* Only the first WARNING of a run is mailed. */
void agent_mail_idle_gpus(struct agent *a, struct agent_attempt *t, const char *warning);
/* Remembers the first failed task for the mail. Call before T's ended steps are dropped. */
void agent_mail_note_steps(struct agent_attempt *t);
void agent_mail_end(struct agent *a, struct agent_attempt *t, const Mu__AttemptEnded *e);
void agent_mail_timer(struct agent *a, struct agent_attempt *t, int64_t now_boot_usec);
int64_t agent_mail_due(const struct agent_attempt *t);

#endif
