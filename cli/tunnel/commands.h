/* cli/tunnel/commands.h: the commands that reach into a running job. muster(1) describes the first two. */
#ifndef CLI_TUNNEL_COMMANDS_H
#define CLI_TUNNEL_COMMANDS_H

#include "cli/client/cli.h"

int muster_ssh_proxy(struct cli *c, size_t count, char **words);
int muster_forward(struct cli *c, size_t count, char **words);

/* What those two run in the job:
 *
 *   tunnel-end ssh FD         runs an sshd for each connection of a link (link.h) on its standard streams; unless FD is 0,
 *                             it first reads the step's variables from there
 *   tunnel-end forward PORT   connects each of them to PORT
 *   tunnel-end find PORT      the same for the port that it finds in the job (job_ports.h); PORT is 0, or the one that
 *                             was found in an earlier run
 *   tunnel-end session FILE   is run by that sshd for each session (session.h)
 *   tunnel-end hold SECONDS   is the batch script of a job, and exits when that has had no step for so long */
int muster_tunnel_end(struct cli *c, size_t count, char **words);

#endif
