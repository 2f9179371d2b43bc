/* exec/agent/launch/job_notices.c: see job_notices.h. */
#include "exec/agent/launch/job_notices.h"

#include <stdio.h>
#include <string.h>

#include "exec/agent/launch/agent_launch.h"
#include "exec/agent/runtime/client.h"
#include "exec/common/shepherd.h"
#include "proto/value/states.h"

/* Sends TEXT to the commands that hold T's allocation. CHANNEL is 0 or STREAM_TEXT_FOR_SRUN. */
static void tell_holders(struct agent *a, const struct agent_attempt *t, uint16_t channel, const char *text)
{
	for (struct agent_client *h = a->client; h; h = h->next) {
		if (h->kind != AGENT_HOLDS || h->dead || h->job != t->order->job || h->out.len > STREAM_MAX)
			continue;
		stream_put(&h->out, STREAM_TEXT, channel, text, strlen(text));
		agent_client_flush(h);
	}
}

static void keep_early_notice(struct agent_attempt *t, const char *text)
{
	size_t used = strlen(t->early_notices);

	if (!t->order->spec->batch && !t->record->claimed)
		(void)snprintf(t->early_notices + used, sizeof t->early_notices - used, "%s\n", text);
}

void agent_tell_early_notices(struct agent *a, struct agent_attempt *t)
{
	char *rest = NULL;

	for (char *line = strtok_r(t->early_notices, "\n", &rest); line; line = strtok_r(NULL, "\n", &rest))
		tell_holders(a, t, STREAM_TEXT_FOR_SRUN, line);
	t->early_notices[0] = 0;
}

void agent_notify_job(struct agent *a, struct agent_attempt *t, const char *text)
{
	bool holder_prints = !t->order->spec->batch && t->record->claimed;

	keep_early_notice(t, text);
	if (!holder_prints)
		agent_tell_job(t, text);
	tell_holders(a, t, holder_prints ? STREAM_TEXT_FOR_SRUN : 0, text);
}

void agent_warn_job(struct agent *a, struct agent_attempt *t, const char *text)
{
	const Mu__JobSpec *spec = t->order->spec;
	ProtobufCBinaryData errors = spec->std_err.len ? spec->std_err : spec->std_out;
	bool discards =
	    errors.len == strlen("/dev/null") && memcmp(errors.data, "/dev/null", errors.len) == 0;

	if (!spec->batch || !discards) {
		agent_notify_job(a, t, text);
		return;
	}
	for (struct agent_step *s = t->step; s; s = s->next) {
		if (step_has_ended(&s->record) || s->control < 0 || s->out.len > STREAM_MAX)
			continue;
		stream_put(&s->out, EXE_SHEPHERD_SAY, 0, text, strlen(text));
		agent_step_flush(s);
	}
}

void agent_tell_node_failed(struct agent *a, struct agent_attempt *t, const char *node)
{
	char text[MU_ERR_TEXT];

	(void)snprintf(text, sizeof text, "error: Node failure on %s", node);
	tell_holders(a, t, 0, text);
	for (struct agent_step *s = t->step; s; s = s->next) {
		if (!agent_step_has_daemon(s) || s->order->step == MU_STEP_BATCH)
			continue;
		stream_put(&s->out, EXE_SHEPHERD_NODE_FAILED, 0, node, strlen(node));
		agent_step_flush(s);
	}
}
