/* cli/tunnel/job.h: allocates and awaits the job that muster ssh-proxy and muster forward connect to. */
#ifndef CLI_TUNNEL_JOB_H
#define CLI_TUNNEL_JOB_H

#include "cli/client/door.h"

/* Checks the COUNT words of OPTIONS for tunnel_job_allocate. */
int tunnel_job_check_options(struct cli *c, char **options, size_t count, struct mu_err *err);
/* Submits a job called NAME, which ends when it has had no step for IDLE_SEC (negative: never). Call it after
 * cli_job_lookup_active has failed. Callers that do so at the same time, on any hosts, get the same job. */
int tunnel_job_allocate(struct cli *c, const char *name, char **options, size_t count, int64_t idle_sec,
			uint32_t *ret_job, struct mu_err *err);

/* Waits until JOB has started, with the messages of srun, and fills in its row. MU_EALREADYDONE if it has ended.
 * Gives up if the other end of CLIENT_FD (-1: none) closes. */
int tunnel_job_await(struct cli *c, struct cli_job *job, int client_fd, struct mu_err *err);

/* A shell script that runs "muster tunnel-end MODE NUMBER" on a node. In C's arena. */
char *tunnel_node_script(struct cli *c, const char *mode, int64_t number);

#endif
