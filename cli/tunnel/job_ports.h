/* cli/tunnel/job_ports.h: the TCP ports on which the job of this process listens on this host. */
#ifndef CLI_TUNNEL_JOB_PORTS_H
#define CLI_TUNNEL_JOB_PORTS_H

#include "proto/base/buf.h"

enum { JOB_PORTS_MAX = 64 };

struct job_ports {
	uint16_t port[JOB_PORTS_MAX]; /* the lowest ones, ascending */
	size_t count;
};

/* Reads /proc. A process of the caller's is the job's if it, or else its nearest ancestor with SLURM_JOB_ID, has the
 * job's ID there, which also works without cgroups. Muster's own programs, such as srun, are left out. */
struct job_ports job_ports_find(void);

/* The port of the server that last had PREVIOUS, or the lowest if that is 0. Returns 0 if there is none. */
uint16_t job_ports_choose(const struct job_ports *ports, uint16_t previous);

/* Appends "6006, 8888". */
void job_ports_print(const struct job_ports *ports, struct mu_buf *out);

#endif
