/* log/raft/guard_state.c: what all parts of the guard ask of the core and of the peers. */
#include "log/raft/guard_int.h"

void guard_touched(struct log_guard *g)
{
	if (g->config.touched && !g->closing)
		g->config.touched(g->config.arg);
}

bool guard_is_installing(const struct raft *r)
{
	return r->snapshot.put.data != NULL && r->last_stored == 0;
}

bool guard_is_writing(const struct log_guard *g)
{
	return g->writes || guard_is_installing(g->r);
}

void guard_expire_timer(struct log_guard *g)
{
	struct raft *r = g->r;
	r->election_timer_start = r->io->time(r->io) - 2 * (raft_time)r->election_timeout;
	g->tick(r->io);
}

int guard_server_index(const struct raft *r, raft_id id)
{
	for (unsigned i = 0; i < r->configuration.n; i++)
		if (r->configuration.servers[i].id == id)
			return (int)i;
	return -1;
}

bool guard_is_voter(const struct raft *r, raft_id id)
{
	int i = guard_server_index(r, id);
	return i >= 0 && r->configuration.servers[i].role == RAFT_VOTER;
}

struct guard_peer *guard_peer_of(struct log_guard *g, raft_id id)
{
	struct guard_peer *idle = NULL;
	for (unsigned i = 0; i < GUARD_PEERS_MAX; i++) {
		struct guard_peer *p = &g->peer[i];
		if (p->id == id)
			return p;
		if (!idle && (!p->id || (!p->in_flight && guard_server_index(g->r, p->id) < 0)))
			idle = p;
	}
	if (!idle)
		return NULL; /* more servers than any configuration of ours: no bookkeeping */
	*idle = (struct guard_peer){.id = id};
	return idle;
}
