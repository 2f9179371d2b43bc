/* exec/login/caller.h: finds the job from which an SSH connection comes. */
#ifndef EXEC_LOGIN_CALLER_H
#define EXEC_LOGIN_CALLER_H

#include "exec/login/node_jobs.h"

/* Asks the agent on the client's host about each of JOBS, over a link that the job's key encrypts. CONNECTION has
 * the form of $SSH_CONNECTION and may be NULL. Returns NULL if no agent there knows the connection. Blocks for
 * three seconds at most. */
const struct node_job *caller_find(const struct node_job *jobs, const char *connection);

#endif
