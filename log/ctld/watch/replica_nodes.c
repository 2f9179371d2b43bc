/* log/ctld/watch/replica_nodes.c: see replica_nodes.h. */
#include "log/ctld/watch/replica_nodes.h"

#include <sys/param.h>

#include "log/ctld/commit/own_event.h"
#include "log/ctld/runtime/post.h"
#include "log/ctld/watch/peer_status.h"
#include "log/ctld/watch/silence.h"
#include "proto/base/map.h"
#include "sched/ready_replicas.h"

enum { POLL_MSEC = 2000, LOOK_MSEC = 500, PAUSE_MSEC = 2000, SILENCE_MSEC = 9000 };

static struct {
	struct mu_map nodes; /* name -> the time since which it has been silent, as a pointer */
	int64_t looked_msec;
	int64_t heard_msec; /* any node */
	unsigned peers;
} watch;

/* One look at all nodes that have a ready replica. */
struct look {
	struct mu_map nodes;
	struct mu_buf silent; /* const char * */
	int64_t now_msec, allowed_msec;
};

int64_t ctl_replica_nodes_poll_msec(const struct ctl *c, const char *node, int64_t wait_msec)
{
	return sch_node_has_ready_replica(c->st, node) ? MIN(wait_msec, POLL_MSEC) : wait_msec;
}

void ctl_replica_nodes_heard(const char *node)
{
	if (!watch.nodes.count)
		return;
	watch.heard_msec = ctl_mono_msec();
	if (mu_map_get_str(&watch.nodes, node))
		mu_map_put_str(&watch.nodes, node, (void *)(intptr_t)watch.heard_msec);
}

static void look_at_node(void *arg, const char *node)
{
	struct look *look = arg;
	int64_t since_msec = (intptr_t)mu_map_get_str(&watch.nodes, node);

	if (!since_msec)
		since_msec = look->now_msec;
	bool is_new = !mu_map_put_str(&look->nodes, node, (void *)(intptr_t)since_msec);

	if (is_new && look->now_msec - since_msec >= look->allowed_msec)
		mu_buf_add(&look->silent, (const void *)&node, sizeof node);
}

static void log_silent(struct ctl *c, const struct look *look)
{
	Mu__ReplicasSilent silent = MU__REPLICAS_SILENT__INIT;
	Mu__Event event = MU__EVENT__INIT;

	silent.node = (char **)(void *)look->silent.data;
	silent.n_node = look->silent.len / sizeof(char *);
	bool may_be_cut_off =
	    silent.n_node > 1 && look->now_msec - watch.heard_msec >= look->allowed_msec / 2;

	if (!silent.n_node || may_be_cut_off)
		return;
	event.kind_case = MU__EVENT__KIND_REPLICAS_SILENT;
	event.replicas_silent = &silent;
	for (size_t i = 0; i < silent.n_node; i++) /* so that it is not logged again at once */
		mu_map_del_str(&watch.nodes, silent.node[i]);
	ctl_propose_observed(c, &event);
}

/* Agents take some seconds to leave a controller that has failed. */
static bool has_lost_peer(const struct ctl *c)
{
	unsigned before = watch.peers;

	watch.peers = 0;
	for (unsigned i = 0; i < c->peers; i++)
		if (ctl_peer_is_available(c, c->peer[i].id))
			watch.peers++;
	return watch.peers < before;
}

static bool may_log(const struct ctl *c)
{
	return c->role == LOG_LEADER && c->leader_ready && sch_level(c->st) >= SCH_LEVEL_SERVICE_OBJECTS;
}

void ctl_replica_nodes_housekeeping(struct ctl *c)
{
	struct look look = {.now_msec = ctl_mono_msec()};
	int64_t passed_msec = look.now_msec - watch.looked_msec;

	if (passed_msec < LOOK_MSEC)
		return;
	watch.looked_msec = look.now_msec;
	if (has_lost_peer(c) || passed_msec >= PAUSE_MSEC || !may_log(c))
		mu_map_clear(&watch.nodes);
	if (!may_log(c))
		return;
	/* The other controllers pass on what they have heard three times in each heartbeat. */
	look.allowed_msec = MAX(SILENCE_MSEC, ctl_heartbeat_msec(c) * 9 / 10);
	sch_each_ready_replica(c->st, look_at_node, &look);
	mu_map_clear(&watch.nodes);
	watch.nodes = look.nodes;
	log_silent(c, &look);
	mu_buf_free(&look.silent);
}
