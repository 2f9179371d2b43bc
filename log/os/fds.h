/* log/os/fds.h: closing descriptors. These functions allocate nothing, so they may follow fork or vfork. */
#ifndef LOG_OS_FDS_H
#define LOG_OS_FDS_H

#include <unistd.h>

/* Closes *FD unless it is negative. For MU_CLEANUP. */
static inline void fds_close(const int *fd)
{
	if (*fd >= 0)
		close(*fd);
}

/* As close_range(2); FLAGS is 0 or CLOSE_RANGE_CLOEXEC. Where the kernel lacks that call (before Linux 5.11) or a
 * seccomp filter denies it, the descriptors are found in /proc. */
void fds_close_range(unsigned first, unsigned last, int flags);

/* Gives the calling thread a descriptor table of its own, with only the standard streams, KEEP_A and KEEP_B (-1:
 * none). Closing a file can wait for its server, and a new child closes all that it inherits, so a thread that may
 * hang in a file hides it in this way. Afterwards the thread must not log, or use a library that keeps descriptors.
 * Returns 0, or -1 if the table is still shared. */
int fds_isolate_thread(int keep_a, int keep_b);

#endif
