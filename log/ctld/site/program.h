/* log/ctld/site/program.h: runs a site's program on this controller's host.
 *
 * The program is a separate process in its own session, in directory "/", with default signal handling,
 * no descriptors but 0, 1 and 2, and none of musterd's environment. A thread starts and watches it, so the
 * core thread never waits. This module does not look at leadership and stores nothing: the caller derives
 * from the cluster state what must run, and logs an event when it has. A program that outlives musterd is
 * not killed, and its callback is never called. */
#ifndef LOG_CTLD_SITE_PROGRAM_H
#define LOG_CTLD_SITE_PROGRAM_H

#include "log/ctld/runtime/ctld.h"

enum {
	CTL_PROGRAMS_MAX = 64,		/* running at once */
	CTL_PROGRAM_OUTPUT_BYTES = 1024 /* of standard output and error together */
};

struct ctl_program_result {
	bool ok;      /* it exited with code 0 */
	bool started; /* false: it could not be executed */
	bool timed_out;
	int wait_status; /* as from waitpid, if started */
	char text[160];	 /* unless ok: "exited with code 3", "could not be run: Permission denied" */
	char output[CTL_PROGRAM_OUTPUT_BYTES]; /* the start of what it printed, as one printable line */
};

/* Called once, on the core thread. This controller may have lost leadership in the meantime. */
typedef void (*ctl_program_fn)(struct ctl *c, const struct ctl_program_result *result, void *arg);

struct ctl_program {
	const char *name;	 /* for the log, such as "ResumeProgram" */
	const char *const *argv; /* NULL-terminated; argv[0] is an absolute path */
	/* "NAME=value", NULL-terminated; may be NULL. PATH and SLURM_CONF are added unless they are given. */
	const char *const *env;
	struct mu_view input;	   /* standard input */
	const char *file_variable; /* if set, it names a file that holds FILE while the program runs */
	struct mu_view file;
	/* By default the program runs as musterd does, which is SlurmUser. Another user gets GID and that
	 * user's supplementary groups; see ctl_program_can_run_as. */
	bool as_user;
	uint32_t uid, gid;
	unsigned limit_sec;  /* then its process group is killed; must not be 0 */
	ctl_program_fn done; /* may be NULL. A failure is logged in any case */
	void *arg;
};

/* Core thread. Copies PROGRAM. Returns 0, and DONE is called later, also if the file cannot be executed.
 * Otherwise DONE is never called: MU_ELIMIT if CTL_PROGRAMS_MAX are running or no thread can be created (try
 * again later), MU_EINVAL for a relative path or a user that ctl_program_can_run_as refuses. Each caller
 * should keep to a quarter of CTL_PROGRAMS_MAX, so that one feature cannot hold up the others. */
int ctl_program_start(struct ctl *c, const struct ctl_program *program, struct mu_err *err);

/* As in Slurm, programs of other users need SlurmUser=root. */
bool ctl_program_can_run_as(uint32_t uid);

#endif
