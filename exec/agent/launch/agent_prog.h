/* exec/agent/launch/agent_prog.h: interface of agent_prog.c. */
#ifndef EXEC_AGENT_LAUNCH_AGENT_PROG_H
#define EXEC_AGENT_LAUNCH_AGENT_PROG_H

#include "exec/agent/launch/mail_text.h"
#include "exec/agent/launch/program_store.h"
#include "exec/agent/runtime/agent.h"

enum agent_prog_kind {
	AGENT_PROLOG,
	AGENT_EPILOG,
	AGENT_HEALTH,
	AGENT_UNKILLABLE,
	AGENT_MAIL,
	AGENT_REMOVE,
	AGENT_CLEAR,
	AGENT_FENCE,
	AGENT_PROLOG_CTLD, /* as SlurmUser */
	AGENT_EPILOG_CTLD,
	AGENT_REBOOT /* its end is only logged */
};
/* Starts the program that PATTERN names (or all that it matches, one after another) for T, or for the node
 * where T is NULL. The agent does not touch the files, so a missing one shows when it ends. 0, or why it cannot be started.
 *
 * A run's program of one KIND is started once. If this agent or an earlier one has started it, this call attaches to it,
 * even if PATTERN is NULL. If RET_RUNNING is set, the loop later calls agent.prog_finished; this function never does.
 * A run's program that a reboot has cut off counts as good. */
int agent_prog_start(struct agent *a, enum agent_prog_kind kind, const struct agent_attempt *t,
		     const char *pattern, bool *ret_running, struct mu_err *err);
/* Runs MailProg -s SUBJECT TO with nothing to read. RET_RUNNING as above. 0, or why not. */
int agent_prog_mail(struct agent *a, const struct agent_attempt *t, const struct mail *mail, const char *to,
		    bool *ret_running, struct mu_err *err);
/* Removes the folder PATH and all in it; agent_attempt_settle is called when that is over. */
int agent_prog_remove(struct agent *a, const struct agent_attempt *t, const char *path, struct mu_err *err);
/* Runs PROGRAM DIR STEP clear; agent_attempt_settle is called when that is over. */
int agent_prog_clear(struct agent *a, const struct agent_attempt *t, const char *program, const char *dir,
		     const char *step, struct mu_err *err);
/* Runs FenceProgram NODE, once for the record NAME; agent_lost_ended is called for L when that is over. */
int agent_prog_fence(struct agent *a, struct agent_lost *l, const char *name, const char *node,
		     bool *ret_running, struct mu_err *err);
/* Runs COMMAND with the shell, once for the record NAME. */
int agent_prog_reboot(struct agent *a, const char *name, const char *command, struct mu_err *err);
bool agent_prog_reaped(struct agent *a, pid_t pid); /* false: it was none of these */
void agent_prog_timer(struct agent *a);
int64_t agent_prog_due(struct agent *a);

enum { PROGS_MAX = 2 * AGENT_ATTEMPTS_MAX, FENCE_LIMIT_SEC = 300, CLEAR_LIMIT_SEC = 60 };

struct agent_prog {
	struct agent_prog *next;
	struct mu_arena arena;
	enum agent_prog_kind kind;
	uint32_t job, attempt;
	struct program program;
	struct program_place place;
	bool lacks_plugin; /* it failed only because a required plugin could not be loaded */
	bool job_at_fault; /* it failed only because a plugin crashed or hung */
	int64_t start_boot_usec, check_boot_usec;
	/* Its end has been acted on. It stays listed while something of it survives SIGKILL. */
	bool finished;
	struct agent_errand *errand; /* it is one; NULL: not so */
	struct agent_lost *lost;     /* whom it fences */
};
/* Names in BEAT a program whose file hangs, or a prolog or epilog that has run for very long. */
void agent_prog_report_stall(const struct agent *a, struct mu_arena *arena, Mu__NodeBeat *beat);

#endif
