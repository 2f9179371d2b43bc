/* exec/agent/watchdog/lease_file.h: the memory that an agent shares with its watchdog. It is a file in MusterRunDir, so
 * that either can be restarted. Neither ever waits for the other. Times are on CLOCK_BOOTTIME.
 *
 * A watchdog outlives an upgrade of its agent, so a later release must keep this layout. */
#ifndef EXEC_AGENT_WATCHDOG_LEASE_FILE_H
#define EXEC_AGENT_WATCHDOG_LEASE_FILE_H

#include <stdatomic.h>
#include <stdbool.h>
#include <sys/types.h>

#include "proto/base/arena.h"
#include "proto/schema/wire.pb-c.h"

enum { LEASE_FROZEN = -1, LEASE_WITNESS_BYTES = 20 << 10 };

struct lease {
	_Atomic int64_t
	    since_usec; /* or LEASE_FROZEN, which only the watchdog sets and only the agent replaces */
	_Atomic int64_t contact_usec; /* the last renewal by a heartbeat */
	_Atomic uint32_t timeout_sec; /* 0: never freeze */
	_Atomic uint32_t needs_thaw;  /* the watchdog may have frozen something */
	_Atomic uint32_t writes;      /* of the witnesses; odd during one */
	uint32_t witness_bytes;
	uint8_t witnesses[LEASE_WITNESS_BYTES];
};

struct lease_file {
	int fd;
	struct lease *lease;
};

/* A process holds these until it releases them, exits, or closes any descriptor of the file. */
enum lease_lock { LEASE_LOCK_AGENT, LEASE_LOCK_WATCHDOG, LEASE_LOCK_FREEZING };

/* Creates the file if need be. 0 or a negated errno value. */
int lease_file_open(const char *path, struct lease_file *ret);

bool lease_file_lock(const struct lease_file *file, enum lease_lock lock);
void lease_file_unlock(const struct lease_file *file, enum lease_lock lock);
/* Whether another process holds LOCK. RET_PID may be NULL, and gets 0 for a process of another PID namespace. */
bool lease_file_is_locked(const struct lease_file *file, enum lease_lock lock, pid_t *ret_pid);

/* Does nothing if the lease is frozen or newer. */
void lease_renew(struct lease *lease, int64_t since_usec);

void lease_write_witnesses(struct lease *lease, const Mu__Witnesses *list);
/* In ARENA. NULL while they are being written. */
Mu__Witnesses *lease_read_witnesses(struct lease *lease, struct mu_arena *arena);

#endif
