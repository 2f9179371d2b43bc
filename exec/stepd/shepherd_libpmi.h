/* exec/stepd/shepherd_libpmi.h: how tasks find Muster's PMI libraries, and libpmi.so its step daemon
 * (exec/common/pmi_socket.h). */
#ifndef EXEC_STEPD_SHEPHERD_LIBPMI_H
#define EXEC_STEPD_SHEPHERD_LIBPMI_H

#include "exec/stepd/shepherd_step.h"

/* Returns the listening socket, or -1 with errno set. *RET_VARIABLE is the tasks' "NAME=VALUE", in the step's
 * arena. */
int shep_libpmi_listen(struct shep_step *s, char **ret_variable);

/* Accepts one connection without blocking, and returns the task that its process descends from. The caller
 * owns *RET_FD. Returns NULL if there is no connection, or if it was closed because no task made it. */
struct shep_task *shep_libpmi_accept(struct shep_step *s, int listener, int *ret_fd);

/* In a task's process, just before its program is run: if I_MPI_PMI_LIBRARY in ENV names a libpmi.so or
 * libpmi2.so that does not exist, replaces it by Muster's. */
void shep_libpmi_replace_missing(struct shep_step *s, char **env);

#endif
