/* log/raft/guard_read.c: see guard_read.h. */
#include "log/raft/guard_read.h"

#include "log/raft/guard_int.h"

uint64_t log_guard_round_begin(struct log_guard *g)
{
	return ++g->round;
}

struct log_guard_following log_guard_following(const struct log_guard *g)
{
	struct log_guard_following answer = {.term = g->r->current_term};

	if (g->r->state == RAFT_FOLLOWER)
		answer.leader = g->r->follower_state.current_leader.id;
	return answer;
}

void log_guard_round_answered(struct log_guard *g, uint64_t round, raft_id from,
			      struct log_guard_following answer)
{
	if (answer.term != g->r->current_term || answer.leader != g->r->id || round > g->round)
		return;
	struct guard_peer *peer = guard_peer_of(g, from);

	if (!peer || round < peer->confirmed_round)
		return;
	peer->confirmed_round = round;
	peer->confirmed_term = answer.term;
}

bool log_guard_round_confirmed(const struct log_guard *g, uint64_t round)
{
	const struct raft *r = g->r;
	unsigned voters = 0, confirmations = 0;

	if (!log_guard_settled(g))
		return false;
	for (unsigned i = 0; i < r->configuration.n; i++)
		if (r->configuration.servers[i].role == RAFT_VOTER)
			voters++;
	if (guard_is_voter(r, r->id))
		confirmations++;
	for (unsigned i = 0; i < GUARD_PEERS_MAX; i++) {
		const struct guard_peer *peer = &g->peer[i];

		if (peer->confirmed_term == r->current_term && peer->confirmed_round >= round &&
		    guard_is_voter(r, peer->id))
			confirmations++;
	}
	return confirmations > voters / 2;
}
