/* exec/cgroup/cgroup_scope.h: moving processes within a subtree that systemd has delegated. Paths are relative
 * to the root of a hierarchy.
 *
 * With cgroup v1 these functions act on every hierarchy in which systemd has created the scope, including its
 * own named hierarchy, by which it decides which unit a process belongs to. */
#ifndef EXEC_CGROUP_SCOPE_H
#define EXEC_CGROUP_SCOPE_H

#include <stdbool.h>

#include "proto/base/err.h"

/* Creates LEAF, a path one or two levels below SCOPE, and moves the processes that are directly in SCOPE into it.
 * cgroup v2 gives controllers only to the children of a cgroup without processes. 0 or MU_EIO. */
int exe_scope_make_leaf(const char *scope, const char *leaf, struct mu_err *err);

/* Moves the calling process, which has one thread, into LEAF. 0 or MU_EIO. */
int exe_scope_join(const char *leaf, struct mu_err *err);

/* True if there is a process directly in the cgroup PATH. */
bool exe_scope_has_process(const char *path);

/* Sends SIGTERM to the processes directly in LEAF. Step daemons ignore it. */
void exe_scope_terminate(const char *leaf);

#endif
