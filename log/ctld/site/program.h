/* log/ctld/site/program.h: runs a site's program on this controller's host.
 *
 * The program is a separate process in its own session, in directory "/", with default signal handling,
 * no descriptors but 0, 1 and 2, and none of musterd's environment. It runs under muster-program, so it outlives
 * musterd, and its record (log/program/record.h) is in MusterRunDir/musterd.NAME.programs. A restarted musterd follows
 * the programs that it finds there, but without their callbacks. This module does not look at leadership; see
 * program_notes.h. Core thread only; nothing here waits for a file of the site. */
#ifndef LOG_CTLD_SITE_PROGRAM_H
#define LOG_CTLD_SITE_PROGRAM_H

#include "log/ctld/runtime/ctld.h"
#include "log/program/record.h"

enum {
	CTL_PROGRAMS_MAX = 64,	      /* running at once */
	CTL_PROGRAM_PATIENCE_SEC = 60 /* a controller that is away for longer counts as lost */
};

/* The numbers are stored and sent. */
enum ctl_program_kind {
	CTL_PROGRAM_OTHER,
	CTL_PROGRAM_QUEUED, /* they run one at a time, in the order of the calls */
	/* The results of the following are kept until ctl_programs_forget. */
	CTL_PROGRAM_COMPLETION, /* FIRST and LAST are the position and the key of the job's record */
	CTL_PROGRAM_RESUME,	/* these three: for the nodes that were marked in (FIRST, LAST] */
	CTL_PROGRAM_SUSPEND,
	CTL_PROGRAM_RESUME_FAIL,
	CTL_PROGRAM_REPAIR /* FIRST is NodeRepair.since_pos, and LAST a hash of the node's name */
};

struct ctl_program_key {
	enum ctl_program_kind kind;
	uint64_t first, last;
};

struct ctl_program_result {
	bool ok;      /* it exited with code 0 */
	bool started; /* false: it could not be executed */
	bool timed_out;
	int wait_status; /* as from waitpid, if started */
	char text[160];	 /* unless ok: "exited with code 3", "could not be run: Permission denied" */
	char output[PROGRAM_OUTPUT_BYTES]; /* the start of what it printed, as one printable line */
};

/* Called once, on the core thread. This controller may have lost leadership in the meantime. */
typedef void (*ctl_program_fn)(struct ctl *c, const struct ctl_program_result *result, void *arg);

struct ctl_program {
	struct ctl_program_key key;
	const char *name;	 /* for the log, such as "ResumeProgram" */
	const char *const *argv; /* NULL-terminated; argv[0] is an absolute path */
	/* "NAME=value", NULL-terminated; may be NULL. PATH and SLURM_CONF are added unless they are given. */
	const char *const *env;
	struct mu_view input; /* standard input */
	const char
	    *file_variable; /* if set, it names a file of SlurmUser that holds FILE while the program runs */
	struct mu_view file;
	/* By default the program runs as musterd does, which is SlurmUser. Another user gets GID and that
	 * user's supplementary groups; see ctl_program_can_run_as. */
	bool as_user;
	uint32_t uid, gid;
	unsigned limit_sec;  /* then it is killed with its descendants; must not be 0 */
	ctl_program_fn done; /* may be NULL. A failure is logged in any case */
	void *arg;
};

/* Call this first, and again whenever LOG_ID may have changed. It tells apart the logs to which keys refer. */
void ctl_programs_open(struct ctl *c, uint64_t log_id);

/* Copies PROGRAM. Returns 0, and DONE is called later, also if the file cannot be executed.
 * Otherwise DONE is never called: MU_ELIMIT if CTL_PROGRAMS_MAX are running or one with the same key is (try
 * again later), MU_EINVAL for a relative path or a user that ctl_program_can_run_as refuses. Each caller
 * should keep to a quarter of CTL_PROGRAMS_MAX, so that one feature cannot hold up the others. */
int ctl_program_start(struct ctl *c, const struct ctl_program *program, struct mu_err *err);

/* Starts the first of the queued programs, unless one is running. */
void ctl_programs_start_queued(void);

/* Appends a Mu__ProgramNote to OUT for each program that is running or whose result is kept, except CTL_PROGRAM_OTHER. */
void ctl_programs_list(struct mu_arena *arena, struct mu_buf *out);

/* Drops the results for which IS_IN_LOG returns true. */
void ctl_programs_forget(struct ctl *c, bool (*is_in_log)(struct ctl *c, struct ctl_program_key key));

/* As in Slurm, programs of other users need SlurmUser=root. */
bool ctl_program_can_run_as(uint32_t uid);

#endif
