/* log/ctld/watch/peer_status.c: see peer_status.h. */
#include "log/ctld/watch/peer_status.h"

#include "log/ctld/runtime/clock.h"
#include "log/ctld/runtime/health.h"
#include "log/ctld/runtime/post.h"
#include "log/ctld/watch/history_servers.h"
#include "log/ctld/watch/links.h"
#include "log/ctld/watch/node_clocks.h"
#include "proto/schema/pb.h"

enum { SEND_MSEC = 250, RECENT_MSEC = 2000, SLOW_WRITE_MSEC = 1000 };

/* Parallel to ctl.peer. */
static struct received {
	uint64_t id;
	int64_t msec;
	struct mu_arena arena;
	const Mu__PeerStatus *status;
} received[LOG_MEMBERS_MAX];

void ctl_peer_status_housekeeping(struct ctl *c, ctl_peer_status_fn describe)
{
	static int64_t sent_msec, slow_until_msec;
	MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};
	MU_CLEANUP(mu_buf_free) struct mu_buf bytes = {0};
	Mu__PeerStatus status = MU__PEER_STATUS__INIT;
	Mu__HealthProblem *problems[MU_HEALTH_COUNT];
	Mu__NodeClocks clocks;

	/* A slow disk stays slow between two of its writes. */
	if (log_replica_write_wait_msec(c->replica) >= SLOW_WRITE_MSEC)
		slow_until_msec = ctl_mono_msec() + SLOW_WRITE_MSEC;
	if (ctl_mono_msec() - sent_msec < SEND_MSEC)
		return;
	sent_msec = ctl_mono_msec();
	status.problem = problems;
	status.n_problem = ctl_health_list(c->opt.name, &arena, problems);
	status.has_available = status.has_slow_disk = true;
	status.available = ctl_health_available() && c->leader;
	status.slow_disk = ctl_mono_msec() < slow_until_msec;
	status.has_cluster_usec = atomic_load(&c->time_verified);
	status.cluster_usec = ctl_now_usec(c);
	ctl_node_clocks_median(&clocks);
	status.node_clocks = &clocks;
	ctl_links_describe(&status);
	describe(c, &arena, &status);
	status.has_serves_old_history_server = true;
	status.serves_old_history_server = ctl_history_servers_include_old();
	mu_pb_pack(&status.base, &bytes);
	ctl_peers_send(c, CTL_PEER_STATUS, (struct mu_view){bytes.data, bytes.len});
}

void ctl_peer_status_receive(struct ctl *c, uint64_t from, struct mu_view bytes)
{
	struct received *r = &received[ctl_peer_of(c, from) - c->peer];

	mu_arena_reset(&r->arena);
	r->id = from;
	r->msec = ctl_mono_msec();
	r->status =
	    (Mu__PeerStatus *)mu_pb_unpack(&mu__peer_status__descriptor, bytes.data, bytes.len, &r->arena);
	if (r->status)
		ctl_links_learn(from, r->status);
}

const Mu__PeerStatus *ctl_peer_status(const struct ctl *c, uint64_t id)
{
	for (unsigned i = 0; i < c->peers; i++)
		if (received[i].id == id && ctl_mono_msec() - received[i].msec < RECENT_MSEC)
			return received[i].status;
	return NULL;
}

bool ctl_peer_is_available(const struct ctl *c, uint64_t id)
{
	const Mu__PeerStatus *status = ctl_peer_status(c, id);

	return id != c->replica_id && log_replica_peer_up(c->replica, id) && (!status || status->available);
}

void ctl_list_problems(const struct ctl *c, struct mu_arena *arena, Mu__PingReply *ping)
{
	struct log_member members[LOG_MEMBERS_MAX];
	size_t count = log_replica_members(c->replica, members, LOG_MEMBERS_MAX);

	ping->problem =
	    (Mu__HealthProblem **)mu_arena_alloc(arena, (count + 1) * MU_HEALTH_COUNT * sizeof(void *));
	ping->n_problem = ctl_health_list(c->opt.name, arena, ping->problem);
	for (size_t i = 0; i < count; i++) {
		const Mu__PeerStatus *status = ctl_peer_status(c, members[i].id);

		for (size_t k = 0; status && k < status->n_problem && k < MU_HEALTH_COUNT; k++)
			ping->problem[ping->n_problem++] = status->problem[k];
	}
}
