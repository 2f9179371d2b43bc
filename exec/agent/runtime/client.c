/* exec/agent/runtime/client.c: authorizes and answers clients of the step socket. */
#include <sys/socket.h>

#include "exec/agent/runtime/agent.h"
#include "exec/agent/runtime/attempt_record.h"
#include "exec/agent/runtime/client.h"
#include "exec/common/spool.h"
#include "log/os/diag.h"
#include "proto/schema/pb.h"

void agent_client_flush(struct agent_client *c)
{
	size_t before = c->out_sent;
	if (stream_flush(c->fd, &c->reader, &c->out, &c->out_sent))
		diag_debug("srun disconnected before the reply was sent");
	if (!before || c->out_sent != before)
		c->sent_usec = exe_boot_usec();
}

void agent_queue(struct agent_client *c, uint8_t kind, const ProtobufCMessage *m)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf body = {0};
	mu_pb_pack(m, &body);
	stream_put(&c->out, kind, 0, body.data, body.len);
}

void agent_send(struct agent_client *c, uint8_t kind, const ProtobufCMessage *m)
{
	agent_queue(c, kind, m);
	agent_client_flush(c);
}

void agent_client_handed_over(struct agent_client *c)
{
	mu_buf_free(&c->out);
	c->out_sent = 0;
	c->dead = true;
}

void agent_refuse(struct agent_client *c, int code, bool busy, const char *text)
{
	Mu__StepRefused m = MU__STEP_REFUSED__INIT;
	m.has_code = m.has_busy = 1;
	m.code = code;
	m.busy = busy;
	m.text = (char *)text;
	agent_send(c, STREAM_REFUSED, &m.base);
}

bool agent_client_is_owner(const struct agent_client *c, const struct agent_attempt *t)
{
	struct ucred who = {0};
	socklen_t len = sizeof who;

	if (c->remote)
		return c->keyed_job == t->order->job;
	return getsockopt(c->fd, SOL_SOCKET, SO_PEERCRED, &who, &len) == 0 &&
	       (who.uid == t->order->uid || who.uid == 0);
}

struct agent_attempt *agent_step_admit(struct agent *a, struct agent_client *c, uint32_t job, bool to_start)
{
	struct agent_attempt *t = agent_attempt_find(a, job, 0);
	if (c->remote && !c->reader.cipher) {
		agent_refuse(c, MU_EAUTH, false,
			     "a connection to a node must be encrypted; upgrade Muster on this host");
		return NULL;
	}
	if (t && run_has_ended(t->record))
		t = NULL;
	if (!t) {
		agent_refuse(c, MU_EJOBID, false, mu_strerror(MU_EJOBID));
		return NULL;
	}
	if (!agent_client_is_owner(c, t))
		agent_refuse(c, MU_EPERM, false, mu_strerror(MU_EPERM));
	else if (!to_start)
		return t;
	else if (run_is_ending(t->record))
		agent_refuse(c, MU_EALREADYDONE, false, mu_strerror(MU_EALREADYDONE));
	else if (run_is_starting(t->record))
		agent_refuse(c, MU_ENOTREADY, true, mu_strerror(MU_ENOTREADY));
	else if (t->steps_live >= AGENT_STEPS_MAX)
		agent_refuse(c, MU_ENODEBUSY, true, mu_strerror(MU_ENODEBUSY));
	else
		return t;
	return NULL;
}
