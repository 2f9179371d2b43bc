/* log/os/log_queue.h: a queue between a daemon and its log, so that a log that hangs stops nothing else.
 *
 * The queue is a pipe of up to 1 MiB, which a thread empties. Adding a line takes no lock, so a signal handler or a
 * forked child may do it. Lines that do not fit are dropped, and the log later says how many. */
#ifndef LOG_OS_LOG_QUEUE_H
#define LOG_OS_LOG_QUEUE_H

#include <stddef.h>

enum { LOG_QUEUE_SYSLOG = -1 }; /* as a destination; each line then begins with its priority, as in "<3>" */

struct log_queue;

/* A queue to FD, which lives as long as the process. With PATH, which is borrowed, FD is that file and is taken
 * over. NULL on failure, and FD is then left alone. */
struct log_queue *log_queue_new(int fd, const char *path);
/* LINE ends with a newline, holds no NUL, and has at most PIPE_BUF bytes. Does not block. */
void log_queue_add(struct log_queue *q, const char *line, size_t len);
/* The non-blocking descriptor that log_queue_add writes to. */
int log_queue_fd(const struct log_queue *q);
/* Has the file opened again. A failure is logged to the old one. Does not block. */
void log_queue_reopen(struct log_queue *q);
/* Waits until all is written, but at most 2 s. Q may be NULL. */
void log_queue_flush(struct log_queue *q);

#endif
