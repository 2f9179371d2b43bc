/* exec/cgroup/marked.h: groups of processes on a node without cgroups. cgroup.h turns to them for a path that begins
 * with a slash. They need no privilege and no files, and limit nothing.
 *
 * A group is a number, its mark, which follows from its path. Members carry it as their hard RLIMIT_LOCKS. Linux no
 * longer enforces that limit, keeps it over fork, setsid and execve, and lets no ordinary process raise it. The step
 * daemon carries the mark as its soft limit only, and is the subreaper of the step. So a process is a member if it or
 * an ancestor has a hard limit, whatever that is now, below the step daemon of the group. Once that daemon is gone,
 * the hard limit itself counts.
 *
 * The high bits of a mark stand for the job, and the low ones for the step. Every search reads all of /proc. */
#ifndef EXEC_CGROUP_MARKED_H
#define EXEC_CGROUP_MARKED_H

#include "exec/cgroup/cgroup.h"

/* PATH is that of a step. */
uint64_t exe__mark_of(const char *path);

/* Makes the caller the step daemon of MARK, or a member. 0 or an errno value. */
int exe__marked_own(uint64_t mark);
int exe__marked_enter(uint64_t mark);

/* As the functions of cgroup.h with these names. PATH is that of a job or a step. */
unsigned exe__marked_each(const char *path, exe_cgroup_visit visit, void *arg);
unsigned exe__marked_kill_once(const char *path);
void exe__marked_freeze(const char *path, bool frozen);

#endif
