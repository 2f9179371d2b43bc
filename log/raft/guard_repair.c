/* log/raft/guard_repair.c: see guard_repair.h. */
#include "log/raft/guard_repair.h"

#include "log/raft/guard_int.h"

enum { STEADY_TIMEOUTS = 4, PROGRESS_PROBE = 0, PROGRESS_PIPELINE = 1 };

/* libraft never lowers a match index, and takes a rejection at or below it for a delayed message. */
static void forget_match(struct raft *r, raft_id id, const struct raft_append_entries_result *result)
{
	if (r->state != RAFT_LEADER || result->term != r->current_term || !result->rejected)
		return;
	for (unsigned i = 0; i < r->configuration.n; i++) {
		struct raft_progress *p = &r->leader_state.progress[i];

		if (r->configuration.servers[i].id != id || result->last_log_index >= p->match_index ||
		    (result->last_log_index && result->rejected > p->match_index))
			continue;
		p->match_index = 0;
		if (p->state == PROGRESS_PIPELINE) {
			p->state = PROGRESS_PROBE;
			p->next_index = result->rejected + 1;
		}
	}
}

static bool trust_leader(struct log_guard *g, raft_term term, raft_index expected)
{
	struct guard_repair *s = &g->repair;
	raft_time now = g->r->io->time(g->r->io), timeout = g->r->election_timeout;

	if (term < s->term || term < g->config.floor_term)
		return false;
	if (term > s->term || now - s->latest > timeout)
		s->since = now;
	if (term > s->term || (!s->trusted && expected > s->target))
		s->target = expected;
	s->term = term;
	s->latest = now;
	s->trusted = s->trusted || g->config.floor_term || now - s->since >= STEADY_TIMEOUTS * timeout;
	return s->trusted;
}

static bool reaches_floor(const struct log_guard *g, const struct raft_request_vote *request)
{
	raft_term term = g->config.floor_term;

	if (!term || request->term <= term || request->last_log_term < term)
		return false;
	return request->last_log_term > term || request->last_log_index >= g->config.floor_index;
}

/* Only a server that was started from an old copy can cause this. libraft would shut down, at every start. */
static void check_committed(struct log_guard *g, const struct raft_append_entries *a)
{
	if (!g->config.diverged || a->term < g->r->current_term)
		return;
	for (unsigned i = 0; i <= a->n_entries && a->prev_log_index + i <= g->r->commit_index; i++) {
		raft_term own = guard_term_of(g->r, a->prev_log_index + i);
		raft_term theirs = i ? a->entries[i - 1].term : a->prev_log_term;

		if (own && theirs && own != theirs) {
			g->repair.diverged_term = a->term;
			g->config.diverged(g->config.arg);
		}
	}
}

void log_guard_floor(const struct log_guard *g, uint64_t *ret_term, uint64_t *ret_index)
{
	raft_index last = raft_last_index(g->r);

	*ret_term = g->repair.diverged_term ? g->repair.diverged_term : g->r->current_term;
	*ret_index = guard_term_of(g->r, last) == *ret_term ? last : 0;
	if (g->config.lost_log)
		*ret_term = 0;
}

bool guard_repair_admit(struct log_guard *g, const struct raft_message *m)
{
	if (g->config.paused)
		return false;
	if (m->type == RAFT_IO_APPEND_ENTRIES_RESULT)
		forget_match(g->r, m->server_id, &m->append_entries_result);
	if (m->type == RAFT_IO_APPEND_ENTRIES)
		check_committed(g, &m->append_entries);
	if (!g->config.lost_log)
		return true;
	if (m->type == RAFT_IO_REQUEST_VOTE)
		return reaches_floor(g, &m->request_vote);
	if (m->type == RAFT_IO_APPEND_ENTRIES)
		return trust_leader(g, m->append_entries.term, m->append_entries.prev_log_index);
	return m->type == RAFT_IO_INSTALL_SNAPSHOT &&
	       trust_leader(g, m->install_snapshot.term, m->install_snapshot.last_index);
}

bool guard_repair_tick(struct log_guard *g)
{
	struct raft *r = g->r;

	/* The core forgets a silent leader only by campaigning. */
	if (g->config.lost_log && r->state == RAFT_FOLLOWER &&
	    r->io->time(r->io) - g->repair.latest > r->election_timeout)
		r->follower_state.current_leader.id = 0;
	return !g->config.paused && !g->config.lost_log;
}

int log_guard_start(struct log_guard *g)
{
	raft_id id = g->r->id;

	/* A sole voter would apply its entries inside raft_start. Under an ID that no member has, it waits for a tick. */
	if (g->config.paused)
		g->r->id = UINT64_MAX;
	int rv = raft_start(g->r);
	g->r->id = id;
	return rv;
}

void log_guard_resume(struct log_guard *g)
{
	g->config.paused = false;
	g->r->election_timer_start = g->r->io->time(g->r->io);
}

bool log_guard_rejoin(struct log_guard *g)
{
	const struct guard_repair *s = &g->repair;
	struct raft *r = g->r;

	if (!g->config.lost_log)
		return true;
	if (!s->trusted || r->current_term != s->term || g->match_term != s->term || g->match < s->target ||
	    r->last_stored < s->target)
		return false;
	/* Uses up this term's vote, which may have been cast before. */
	if (r->io->set_vote(r->io, r->id))
		return false;
	r->voted_for = r->id;
	g->config.lost_log = false;
	return true;
}
