/* log/os/thread.h: background threads. */
#ifndef LOG_OS_THREAD_H
#define LOG_OS_THREAD_H

/* Starts a detached thread with all signals blocked. 0 or an errno value. */
int thread_start_detached(void *(*run)(void *), void *arg);

#endif
