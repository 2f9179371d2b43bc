/* exec/agent/runtime/client_handshake.c: see client_handshake.h. */
#include "exec/agent/runtime/client_handshake.h"

#include "exec/agent/runtime/attempt_record.h"
#include "exec/agent/runtime/client.h"
#include "log/net/stream_secure.h"

static bool take_hello(struct agent *a, struct agent_client *c, struct mu_view hello)
{
	uint32_t job = stream_secure_job(hello);
	const struct agent_attempt *t = job ? agent_attempt_find(a, job, 0) : NULL;

	if (t && t->order->job_key.len == STREAM_KEY) {
		uint8_t operator_key[STREAM_KEY];

		c->handshake = stream_secure_take_hello(t->order->job_key.data, a->node, hello, &c->out);
		c->is_operator = !c->handshake;
		if (c->is_operator) {
			stream_operator_key(t->order->job_key.data, operator_key);
			c->handshake = stream_secure_take_hello(operator_key, a->node, hello, &c->out);
		}
	}
	if (!c->handshake) {
		int code = t ? MU_EPERM : MU_EJOBID;

		agent_refuse(c, code, false, mu_strerror(code));
		return false;
	}
	c->keyed_job = job;
	agent_client_flush(c);
	return true;
}

bool agent_handshake_take(struct agent *a, struct agent_client *c, const struct stream_frame *f)
{
	if (!c->remote || c->reader.cipher || c->ask.len || f->flags)
		return false;
	if (!c->handshake)
		return take_hello(a, c, f->payload);
	int code = stream_secure_take_header(c->handshake, f->payload, &c->reader, &c->out);
	stream_handshake_free(&c->handshake);
	return code == 0;
}
