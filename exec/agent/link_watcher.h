/* exec/agent/link_watcher.h: the process that reads sysfs for the agent (exec/hardware/link_scan.h).
 *
 * It is a process, because a thread that hangs in a driver would keep the agent from stopping and from starting again.
 * It reads the state of each port every second. It scans all links and sends the result every five seconds, when a state
 * has changed, and on request. Both sides are the same program, so a message is a C structure. */
#ifndef EXEC_AGENT_LINK_WATCHER_H
#define EXEC_AGENT_LINK_WATCHER_H

#include <sys/types.h>

#include "exec/hardware/link_scan.h"
#include "proto/base/err.h"

#define LINK_WATCHER_OPTION "watch-links"

enum { LINK_SCAN_USEC = 5000000 };

/* All zero: none runs. None of the agent's functions blocks. */
struct link_watcher {
	pid_t pid;
	int fd;	       /* readable when there is a scan; valid while PID is set */
	char *reading; /* shared: the file that it reads, or has read last */
};

/* GPUS as in struct exe_link_source. It dies with the agent. 0 or MU_EIO. */
int link_watcher_start(struct link_watcher *w, const char *gpus, struct mu_err *err);
/* Asks for a scan that begins after this call. That and all later ones have REQUEST. */
void link_watcher_request(const struct link_watcher *w, uint64_t request);
/* False if no scan is waiting. */
bool link_watcher_read(const struct link_watcher *w, struct exe_link_scan *ret);
void link_watcher_kill(const struct link_watcher *w);
/* After it has been reaped. */
void link_watcher_close(struct link_watcher *w);

/* The life of the process. Returns its exit code. */
int link_watcher_main(const char *gpus);

#endif
