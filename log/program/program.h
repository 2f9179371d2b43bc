/* log/program/program.h: how the agent and the controller run a site program once, even across their own restart.
 *
 * record.h has the protocol. These functions touch only the record and muster-program, never a file of the site. Those
 * that return int give 0 or a negated errno value. Call them from one thread. */
#ifndef LOG_PROGRAM_PROGRAM_H
#define LOG_PROGRAM_PROGRAM_H

#include <stdbool.h>
#include <sys/types.h>

#include "log/program/order.pb-c.h"
#include "log/program/record.h"

#define PROGRAM_SUPERVISOR "muster-program"

enum program_state {
	PROGRAM_UNSTARTED,
	PROGRAM_ACTIVE,
	PROGRAM_ENDED,	 /* the status has its result */
	PROGRAM_LOST,	 /* its supervisor was killed */
	PROGRAM_REBOOTED /* a shutdown or a crash of the host has cut it off */
};

struct program {
	int fd;	   /* of the record; -1: closed */
	pid_t pid; /* of a supervisor that this process has started and must reap; otherwise 0 */
	enum program_state state;
	struct program_status status;
};

/* Opens the supervisor, so that a change of the installed release does not affect this daemon. It is looked for near the
 * running program, then at OTHER_PATH (may be NULL). BOOT_ID has PROGRAM_BOOT_ID_BYTES bytes. */
int program_init(const char *other_path, const uint8_t *boot_id);

/* Creates a directory for records if it is missing, and returns its descriptor. -EPERM if others may write to it. */
int program_open_dir(const char *path);

/* Opens an existing record, and checks it. DIR and NAME are as in openat(2). */
int program_open(int dir, const char *name, struct program *ret);

/* Writes a new record. One that exists must be PROGRAM_UNSTARTED. With NAME NULL it is kept in memory only. */
int program_create(int dir, const char *name, const Mu__ProgramOrder *order, struct program *ret);

/* Starts the supervisor of P, which is PROGRAM_UNSTARTED. ps shows LABEL. The descriptors may be -1; see order.proto. */
int program_launch(struct program *p, const char *label, int turn_fd, int hook_fd);

/* Updates P's state and status. Kills a program that has lost its supervisor. */
void program_check(struct program *p);

bool program_succeeded(const struct program *p);
void program_interrupt_hook(const struct program *p);

/* The order in the record FD, or NULL. Free it with mu__program_order__free_unpacked. */
Mu__ProgramOrder *program_read_order(int fd);

/* The program goes on, and its record stays. */
void program_close(struct program *p);

#endif
