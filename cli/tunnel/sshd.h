/* cli/tunnel/sshd.h: OpenSSH's sshd for one connection, run as the calling user in a job. It listens on no port, and
 * its keys and configuration are in no file system. */
#ifndef CLI_TUNNEL_SSHD_H
#define CLI_TUNNEL_SSHD_H

#include <stdbool.h>

#include "proto/base/arena.h"
#include "proto/base/buf.h"
#include "proto/base/err.h"

/* The path of sshd, or NULL if this host has none. */
char *sshd_find(struct mu_arena *arena);

/* sshd gives each terminal to the group tty. Without privileges that works only if /dev/pts has done it already. */
bool sshd_can_open_terminals(void);

/* Starts the sshd at PATH with SETUP. Its sessions get this process's environment with the variables of SETUP.
 * Returns the socket for the client, or -1 with ERR set. The caller must outlive the server, and reap it. */
int sshd_start(char *path, struct mu_view setup, struct mu_arena *arena, struct mu_err *err);

#endif
