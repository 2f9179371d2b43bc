/* log/ctld/watch/node_stalls.c: see node_stalls.h. */
#include "log/ctld/watch/node_stalls.h"

#include <stdio.h>
#include <stdlib.h>

#include "log/ctld/runtime/health.h"
#include "log/ctld/runtime/post.h"
#include "log/ctld/watch/silence.h"
#include "proto/base/alloc.h"
#include "proto/base/printable.h"

enum { JUDGE_MSEC = 500, VALID_HEARTBEATS = 3 };

struct stall {
	char text[256];
	bool blocks_jobs;
	int64_t heard_msec;
};

static struct mu_map stalls; /* by node name */

void ctl_node_stalls_set(const char *node, const Mu__NodeBeat *beat)
{
	free(mu_map_del_str(&stalls, node));
	if (!beat->stall)
		return;
	struct stall *stall = mu_calloc(1, sizeof *stall);

	(void)snprintf(stall->text, sizeof stall->text, "%s", beat->stall);
	(void)mu_mask_string(stall->text);
	stall->blocks_jobs = beat->stall_blocks_jobs;
	stall->heard_msec = ctl_mono_msec();
	mu_map_put_str(&stalls, node, stall);
}

void ctl_node_stalls_get(const char *node, Mu__NodeBeat *beat)
{
	struct stall *stall = mu_map_get_str(&stalls, node);

	beat->stall = stall ? stall->text : NULL;
	beat->has_stall_blocks_jobs = beat->stall_blocks_jobs = stall && stall->blocks_jobs;
}

void ctl_node_stalls_housekeeping(struct ctl *c)
{
	static int64_t judged_msec;
	char example[sizeof(struct stall) + SCH_KEY_MAX] = "";
	struct sch_silence nodes = {0};
	unsigned count = 0, blocked = 0;
	const uint8_t *name;
	size_t len;

	if (ctl_mono_msec() - judged_msec < JUDGE_MSEC)
		return;
	judged_msec = ctl_mono_msec();
	for (const struct stall *s = mu_map_seek(&stalls, NULL, 0, 0, &name, &len); s && c->leader_ready;
	     s = mu_map_seek(&stalls, name, len, 1, &name, &len)) {
		if (judged_msec - s->heard_msec > VALID_HEARTBEATS * ctl_heartbeat_msec(c))
			continue;
		if (!count || (s->blocks_jobs && !blocked))
			(void)snprintf(example, sizeof example, "%.*s: %s", (int)len, (const char *)name,
				       s->text);
		count++;
		blocked += s->blocks_jobs;
	}
	if (count)
		sch_node_silence(c->st, &nodes);
	bool most = blocked > nodes.working / 2;

	if (most)
		ctl_health_raise(MU_HEALTH_NODES_BLOCKED, "jobs are held up on %u of %u nodes, such as %s",
				 blocked, nodes.watched, example);
	else
		ctl_health_clear(MU_HEALTH_NODES_BLOCKED);
	if (count && !most)
		ctl_health_raise(MU_HEALTH_NODE_STALLED, "something hangs on %u of %u nodes, such as %s",
				 count, nodes.watched, example);
	else
		ctl_health_clear(MU_HEALTH_NODE_STALLED);
}
