/* log/raft/guard_election.c: see guard_election.h. */
#include "log/raft/guard_election.h"

#include "log/raft/guard_int.h"

static bool is_in_pre_vote(const struct raft *r)
{
	return r->state == RAFT_CANDIDATE && r->candidate_state.in_pre_vote;
}

static bool is_under_way(struct log_guard *g)
{
	const struct raft *r = g->r;
	bool is_leaderless_follower = r->state == RAFT_FOLLOWER && !r->follower_state.current_leader.id;

	if (r->current_term != g->election.term || r->io->time(r->io) >= g->election.until ||
	    !(is_leaderless_follower || is_in_pre_vote(r)))
		g->election.term = 0;
	return g->election.term != 0;
}

static bool is_better_candidate(struct raft *r, const struct raft_request_vote *request)
{
	raft_index last_index = raft_last_index(r);
	raft_term last_term = guard_term_of(r, last_index);

	if (request->last_log_term != last_term)
		return request->last_log_term > last_term;
	if (request->last_log_index != last_index)
		return request->last_log_index > last_index;
	return request->candidate_id < r->id;
}

bool guard_election_admit(struct log_guard *g, const struct raft_message *message)
{
	if (!is_under_way(g))
		return true;
	if (message->type == RAFT_IO_REQUEST_VOTE_RESULT)
		return !g->election.yielded || !message->request_vote_result.vote_granted;
	if (message->type != RAFT_IO_REQUEST_VOTE || !message->request_vote.pre_vote)
		return true;
	if (is_better_candidate(g->r, &message->request_vote)) {
		g->election.yielded = true;
		return true;
	}
	if (!is_in_pre_vote(g->r))
		return true; /* Our disk may be stalled, so the other must be able to win. */
	g->election.request_due = true;
	return false;
}

void guard_election_advance(struct log_guard *g, bool is_tick)
{
	if (g->closing || !is_under_way(g) || g->election.yielded)
		return;
	if (is_tick)
		g->election.request_due = true;
	if (!g->election.request_due || guard_is_writing(g))
		return;
	g->election.request_due = false;
	guard_expire_timer(g);
}

void log_guard_server_ended(struct log_guard *g, raft_id id)
{
	struct raft *r = g->r;

	if (g->closing || g->config.paused || g->config.lost_log || !r->pre_vote)
		return;
	if (r->state != RAFT_FOLLOWER || r->follower_state.current_leader.id != id ||
	    !guard_is_voter(r, r->id))
		return;
	r->follower_state.current_leader.id = 0;
	g->config.quiet_msec = 0;
	g->election = (struct guard_election){
	    .term = r->current_term, .until = r->io->time(r->io) + r->election_timeout, .request_due = true};
	guard_election_advance(g, false);
	guard_touched(g);
}
