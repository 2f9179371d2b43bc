/* log/os/daemon.h: a daemon's start-up, as seen by whoever started it.
 *
 * Between daemon_start and daemon_ready the process is starting: its errors also reach the terminal, and the
 * command that started it has not returned yet. Call these functions from the main thread. */
#ifndef LOG_OS_DAEMON_H
#define LOG_OS_DAEMON_H

#include <stdbool.h>

/* Call once, before creating threads. With BACKGROUND it forks and returns only in the child, whose standard
 * streams are /dev/null. The parent prints the child's errors and exits when the child calls daemon_ready, or
 * with code 1 if the child exits first. Ignores SIGPIPE. */
void daemon_start(bool background);
/* As daemon_start(false), for a program that must not link fork. */
void daemon_start_foreground(void);

/* Ends start-up; later calls do nothing. The waiting parent exits with EXIT_CODE, which is non-zero for a
 * daemon that keeps running but cannot work yet. systemd is sent READY=1 if it set NOTIFY_SOCKET. */
void daemon_ready(int exit_code);

/* Whether daemon_start was called and daemon_ready was not. */
bool daemon_is_starting(void);

/* Sets the process's nice value from TEXT, the argument of option -n. A bad value is fatal. */
void daemon_set_nice(const char *text);

/* Option -s: changes to the directory of LOG_FILE (may be NULL), else to DIR, else to /var/tmp. */
void daemon_change_dir(const char *log_file, const char *dir);

#endif
