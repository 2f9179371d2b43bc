/* exec/agent/launch/job_sockets.h: which TCP sockets of this host belong to a job.
 *
 * A socket is the job's if one of its processes has it open. The search blocks the agent, so it looks at a bounded
 * number of descriptors. */
#ifndef EXEC_AGENT_LAUNCH_JOB_SOCKETS_H
#define EXEC_AGENT_LAUNCH_JOB_SOCKETS_H

#include "exec/agent/runtime/agent.h"

bool job_has_connection(const struct agent *a, const struct agent_attempt *t, uint32_t local_port,
			uint32_t remote_port);
enum port_holder {
	PORT_FREE,
	PORT_OF_JOB, /* T listens on it, and nobody else does on any address */
	PORT_OF_OTHERS
};
enum port_holder job_port_holder(const struct agent *a, const struct agent_attempt *t, uint32_t port);
/* Whether any process has a connection that it has accepted on PORT. */
bool port_has_connections(uint32_t port);

#endif
