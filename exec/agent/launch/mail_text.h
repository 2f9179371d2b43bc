/* exec/agent/launch/mail_text.h: the subject of a mail, and the variables that MailProg gets with it. */
#ifndef EXEC_AGENT_LAUNCH_MAIL_TEXT_H
#define EXEC_AGENT_LAUNCH_MAIL_TEXT_H

#include "exec/agent/launch/program_env.h"

/* These are the bits of AttemptRecord.mailed, which is on disk. */
enum mail_kind {
	MAIL_BEGIN,
	MAIL_END,
	MAIL_FAIL,
	MAIL_REQUEUE,
	MAIL_PERCENT_50,
	MAIL_PERCENT_80,
	MAIL_PERCENT_90,
	MAIL_PERCENT_100,
	MAIL_INVALID_DEPEND,
	MAIL_IDLE_GPUS,
	MAIL_SERVICE_DOWN
};

struct mail {
	enum mail_kind kind;
	const Mu__AttemptOrder *job;
	const Mu__ArrayRow *array; /* NULL unless the mail is about a whole array */
	uint32_t state;
	struct agent_codes codes;
	bool ended_waiting; /* CODES are those of its last run, if it had one */
	int64_t run_usec;
	bool requeued;		  /* the job will run again */
	bool omits_retries;	  /* their number is not known */
	const char *failed_task;  /* a sentence about the first one, or NULL */
	const char *failed_later; /* likewise, of the last step that failed */
	const char *warning;	  /* with MAIL_IDLE_GPUS */
};

/* Whether JOB's --mail-type includes KIND. */
bool mail_is_requested(const Mu__AttemptOrder *job, enum mail_kind kind);

/* Adds the mail's variables to ENV, and returns the subject in ENV's arena. */
char *mail_compose(const struct mail *mail, struct program_env *env);

/* What the subject, which is Slurm's, does not say: a requeue, the earlier runs, the first failed task. From ARENA;
 * NULL if there is nothing of the kind. */
char *mail_body(const struct mail *mail, struct mu_arena *arena);

#endif
