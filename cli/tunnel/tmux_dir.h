/* cli/tunnel/tmux_dir.h: a tmux server for each job.
 *
 * A user has one socket for tmux on a host, and its server starts all their shells. Those of a second job would get the
 * first job's cgroup and GPUs. */
#ifndef CLI_TUNNEL_TMUX_DIR_H
#define CLI_TUNNEL_TMUX_DIR_H

#include "proto/base/err.h"

/* In a step: sets TMUX_TMPDIR to a directory of the job, unless the job already runs the server on the usual socket. The
 * directory is locked until this process exits, and those that are no longer used are removed. 0 or MU_EIO. */
int tmux_dir_select(struct mu_err *err);

#endif
