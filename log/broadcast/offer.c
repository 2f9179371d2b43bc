/* log/broadcast/offer.c: see offer.h. */
#include "log/broadcast/offer.h"

#include <string.h>
#include <unistd.h>

#include "log/net/stream_secure.h"
#include "proto/config/conf_net.h"
#include "proto/schema/pb.h"

int broadcast_refusal(const struct stream_frame *message, struct mu_err *err)
{
	MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};
	const Mu__StepRefused *refused = NULL;

	if (message->kind == STREAM_REFUSED)
		refused = (Mu__StepRefused *)mu_pb_unpack(
		    &mu__step_refused__descriptor, message->payload.data, message->payload.len, &arena);
	if (!refused || refused->code >= 0 || !refused->text)
		return mu_fail(err, MU_EPROTO, "malformed reply; check NodeAddr and Port");
	return mu_fail(err, refused->busy ? MU_EBUSY : refused->code, "%s", refused->text);
}

static int read_message(struct broadcast_link *link, struct stream_frame *ret, struct mu_err *err)
{
	int rc;

	do
		rc = broadcast_link_poll(link, BROADCAST_TICK_MSEC, ret, err);
	while (!rc && !ret->kind);
	return rc;
}

static int encrypt_link(const struct broadcast_sender *sender, const char *node, struct broadcast_link *link,
			struct mu_err *err)
{
	struct stream_frame message;

	if (read_message(link, &message, err))
		return err->code;
	MU_CLEANUP(stream_handshake_free)
	struct stream_handshake *handshake = stream_secure_hello(sender->job_key, sender->job, &link->out);

	if (read_message(link, &message, err))
		return err->code;
	if (message.kind == STREAM_REFUSED) { /* Its text is not authenticated. */
		int code = broadcast_refusal(&message, NULL) == MU_EJOBID ? MU_EJOBID : MU_EPERM;

		return mu_fail(err, code, "%s", mu_strerror(code));
	}
	return stream_secure_take_reply(handshake, node, message.payload, &link->reader, &link->out, err);
}

static int connect_link(const struct broadcast_sender *sender, const Mu__BroadcastNode *node,
			const char *port_range, struct broadcast_link *link, struct mu_err *err)
{
	MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};
	const char *path = mu_arena_printf(&arena, "%s/agent.%s.sock", sender->run_dir, node->name);
	struct stream_ports from = {0};

	if (access(path, F_OK) == 0)
		return stream_connect(mu_arena_printf(&arena, "ipc://%s", path), BROADCAST_CONNECT_MSEC,
				      &link->fd, err);
	const char *address = mu_arena_printf(
	    &arena, strchr(node->addr, ':') ? "tcp://[%s]:%u" : "tcp://%s:%u", node->addr, node->port);

	(void)mu_port_range_parse(port_range, &from.first, &from.last);
	if (stream_connect_from(address, from, BROADCAST_CONNECT_MSEC, &link->fd, err))
		return sender->node ? mu_wrap(err, "not reachable from %s", sender->node) : err->code;
	return encrypt_link(sender, node->name, link, err);
}

int broadcast_offer(const struct broadcast_sender *sender, const Mu__BroadcastNode *node,
		    Mu__BroadcastAsk *ask, struct broadcast_link *link, struct mu_err *err)
{
	Mu__StepAsk request = MU__STEP_ASK__INIT;
	struct stream_frame answer;

	if (connect_link(sender, node, ask->port_range, link, err))
		return err->code;
	request.has_job = true;
	request.job = sender->job;
	request.broadcast = ask;
	broadcast_link_put(link, STREAM_STEP_ASK, 0, &request.base);
	if (read_message(link, &answer, err))
		return err->code;
	return broadcast_message_is(&answer, BROADCAST_ACCEPTED) ? 0 : broadcast_refusal(&answer, err);
}
