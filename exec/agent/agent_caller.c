/* exec/agent/agent_caller.c: see agent_caller.h. */
#include "exec/agent/agent_caller.h"

#include "exec/agent/launch/job_sockets.h"
#include "exec/agent/runtime/client.h"

enum { REQUEST_BYTES = 12 };

void agent_caller_take(struct agent *a, struct agent_client *c)
{
	Mu__StepGranted granted = MU__STEP_GRANTED__INIT;

	if (c->ask.len != REQUEST_BYTES) {
		agent_refuse(c, MU_EPROTO, false, "malformed request for the source of a connection");
		return;
	}
	const struct agent_attempt *t = agent_step_admit(a, c, mu_get_be32(c->ask.data), false);
	uint32_t client_port = mu_get_be32(c->ask.data + 4), server_port = mu_get_be32(c->ask.data + 8);

	if (!t)
		return;
	if (job_has_connection(a, t, client_port, server_port))
		agent_send(c, STREAM_GRANTED, &granted.base);
	else
		agent_refuse(c, MU_ENOENT, false, "no process of the job has that connection");
}
