/* log/program/process_tree.h: killing the descendants of a process, which are found in /proc. Nothing here waits. */
#ifndef LOG_PROGRAM_PROCESS_TREE_H
#define LOG_PROGRAM_PROCESS_TREE_H

#include <stdint.h>
#include <sys/types.h>

/* When PID was created, since the boot and rounded down. 0 if it is gone. */
int64_t process_tree_start_usec(pid_t pid);

/* Sends SIGKILL to the descendants of ROOT. It misses those that are created meanwhile. */
void process_tree_kill_below(pid_t root);

/* The same, and also to ROOT and its process group. Does nothing unless ROOT leads a session and was created just before
 * FORK_BOOT_USEC, because its number may have been reused. */
void process_tree_kill(pid_t root, int64_t fork_boot_usec);

#endif
