/* exec/agent/launch/agent_prog.h: interface of agent_prog.c. */
#ifndef EXEC_AGENT_LAUNCH_AGENT_PROG_H
#define EXEC_AGENT_LAUNCH_AGENT_PROG_H

#include "exec/agent/launch/mail_text.h"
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
	AGENT_EPILOG_CTLD
};
/* Starts the program that PATTERN names (or all that it matches, one after another) for T, or for the node
 * where T is NULL. Only the child touches the files, so a missing one shows when it ends. 0, or why it cannot be started. */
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
/* Runs FenceProgram NODE; agent_lost_ended is called for L when that is over. RET_RUNNING as above. */
int agent_prog_fence(struct agent *a, struct agent_lost *l, const char *node, bool *ret_running,
		     struct mu_err *err);
bool agent_prog_reaped(struct agent *a, pid_t pid, int status); /* false: it was none of these */
void agent_prog_timer(struct agent *a);
int64_t agent_prog_due(struct agent *a);

enum {
	PROGS_MAX = 2 * AGENT_ATTEMPTS_MAX,
	FILES_MAX = 64,
	HEALTH_LIMIT_SEC = 60,
	FENCE_LIMIT_SEC = 300,
	CLEAR_LIMIT_SEC = 60
};

struct agent_prog {
	struct agent_prog *next;
	struct mu_arena arena;
	enum agent_prog_kind kind;
	uint32_t job, attempt;
	pid_t pid; /* 0 while it waits for its turn under PrologFlags=Serial */
	const char *pattern[FILES_MAX + 1];
	struct agent_prog_files *files; /* shared with the child */
	Mu__StepOrder *spank;		/* SPANK plugins run before the first file; NULL: none */
	bool job_at_fault;		/* it failed only because a plugin crashed or hung */
	size_t at;
	struct program_env env;
	char *argv[5];
	const char *input;	    /* its standard input, which fits into a pipe; NULL: none */
	int64_t deadline_boot_usec; /* 0: none */
	int64_t start_boot_usec;
	bool late;
	bool abandoned;		     /* it survived SIGKILL, and its failure has been acted on */
	struct agent_errand *errand; /* it is one; NULL: not so */
	struct agent_lost *lost;     /* whom it fences */
	char *user;		     /* whose it is, where that is not the agent's: SlurmUser */
};
/* Names in BEAT a program whose file hangs, or a prolog or epilog that has run for very long. */
void agent_prog_report_stall(const struct agent *a, struct mu_arena *arena, Mu__NodeBeat *beat);

#endif
