/* log/os/spawn.h: starting a helper program. The functions return 0 or a negated errno value.
 *
 * Any thread may call them: no code of ours runs in the child, and the page tables are not copied. The caller
 * waits until the program is loaded, so an event loop must not start one from a file system that may hang. */
#ifndef LOG_OS_SPAWN_H
#define LOG_OS_SPAWN_H

#include <stdbool.h>
#include <sys/types.h>
#include <sys/wait.h>

#include "proto/base/arena.h"
#include "proto/base/buf.h"

enum { SPAWN_FDS = 8, SPAWN_OUTPUT_MAX = 1 << 20 };

/* What a descriptor of the program is: inherited, /dev/null, collected by spawn_run, or a copy of the caller's FD. */
enum { SPAWN_INHERIT = 0, SPAWN_NULL = -1, SPAWN_OUTPUT = -2 };
#define SPAWN_FD(fd) ((fd) + 1)

enum spawn_isolation {
	SPAWN_ATTACHED, /* inherits like a command of a shell script */
	SPAWN_GROUP,	/* leads a process group, blocks no signal, and inherits no descriptor above 2 */
	SPAWN_SESSION,	/* also leads a session, and ignores no signal */
};

/* Only ARGV is required. */
struct spawn {
	char *const *argv;
	const char *program; /* default: argv[0]; a name without a slash is searched for in PATH */
	char *const *env;    /* default: the caller's */
	const char *dir;
	int fd[SPAWN_FDS];
	enum spawn_isolation isolation;
	bool as_user; /* run with UID, GID and that user's groups; another user than the caller needs root */
	uid_t uid;
	gid_t gid;
	unsigned limit_msec; /* for spawn_run; 0: none */
};

/* The caller must reap the process. */
int spawn_start(const struct spawn *s, pid_t *ret_pid);

/* Runs the program to its end and gives its wait status. With RET_STATUS NULL it only waits until the program
 * closes its output, and does not reap it. The first SPAWN_OUTPUT_MAX bytes of that are added to OUTPUT (may be
 * NULL), which is a valid string even on failure. At the time limit the program, or the group that it leads, is
 * killed but not waited for: -ETIMEDOUT. -ECHILD means that it ran, but the caller ignores SIGCHLD. */
int spawn_run(const struct spawn *s, struct mu_buf *output, int *ret_status);

/* The path of program NAME, or NULL. PLACES are prefixes relative to the running program's directory, separated
 * by colons. SPAWN_LIBEXEC finds the controller's helpers in an installation or a build tree. */
#define SPAWN_LIBEXEC ":../libexec/muster/:../log/ctld/"
char *spawn_find(const char *name, const char *places, struct mu_arena *arena);

#endif
