/* cli/tunnel/ssh_keys.h: the keys for an sshd in a job. They are read on the caller's host and sent with each
 * connection, so all jobs and nodes have the same ones, also where the home directory is not shared. */
#ifndef CLI_TUNNEL_SSH_KEYS_H
#define CLI_TUNNEL_SSH_KEYS_H

#include "cli/client/cli.h"

/* Appends the user's private host key, a NUL byte, and the client keys in the format of authorized_keys. These come
 * from KEY_FILE, or if that is NULL from the user's authorized_keys and public keys. The first call generates the
 * host key. */
int ssh_keys_collect(struct cli *c, const char *key_file, struct mu_buf *out, struct mu_err *err);

#endif
