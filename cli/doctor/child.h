/* cli/doctor/child.h: work that may hang, done in child processes with a time limit.
 *
 * A name server, munged, a file server or a GPU driver in trouble can block its caller for minutes. */
#ifndef CLI_DOCTOR_CHILD_H
#define CLI_DOCTOR_CHILD_H

#include <stdbool.h>
#include <stddef.h>
#include <sys/types.h>

#include "proto/base/arena.h"

/* Runs in a child. RESULT starts zeroed and must not hold pointers to memory that the child allocates. */
typedef void (*child_task)(void *arg, size_t index, void *result);

/* Calls TASK for each index below COUNT, up to 64 at a time, and kills what still runs after LIMIT_MSEC.
 * Returns an array of COUNT results of RESULT_BYTES each, in ARENA. A task that did not finish leaves what
 * it had written so far. */
void *child_run_tasks(child_task task, void *arg, size_t count, size_t result_bytes, unsigned limit_msec,
		      struct mu_arena *arena);

/* Runs the program ARGV[0] and returns its exit code, or -1 if it did not exit within LIMIT_MSEC.
 * RET_OUTPUT gets its standard output and standard error, in ARENA. */
int child_run_program(char *const *argv, unsigned limit_msec, struct mu_arena *arena, char **ret_output);

/* access(2) as user UID: 0 or an errno value, ETIMEDOUT if the file system does not respond. Returns -1 if
 * the caller is neither root nor that user. */
int child_access_as(uid_t uid, const char *path, int mode, struct mu_arena *arena);

/* Gives this process the IDs and groups of UID for good. */
bool child_become_user(uid_t uid);

#endif
