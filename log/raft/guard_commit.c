/* log/raft/guard_commit.c: the workaround for G14 of guard.h. */
#include "log/raft/guard_int.h"

/* The last entry that server I has, once the core has got ACKNOWLEDGEMENT. */
static raft_index match_of(const struct raft *r, unsigned i, const struct raft_message *acknowledgement)
{
	if (r->configuration.servers[i].id == acknowledgement->server_id)
		return acknowledgement->append_entries_result.last_log_index;
	return r->leader_state.progress[i].match_index;
}

static bool is_stored_by_majority(const struct raft *r, raft_index index,
				  const struct raft_message *acknowledgement)
{
	unsigned voters = 0, copies = 0;

	for (unsigned i = 0; i < r->configuration.n; i++) {
		if (r->configuration.servers[i].role != RAFT_VOTER)
			continue;
		voters++;
		if (match_of(r, i, acknowledgement) >= index)
			copies++;
	}
	return copies > voters / 2;
}

/* The core applies entries only after such an acknowledgement. Reads rely on a leader that has applied all it has
 * committed, so the commit index must not move for another. */
static bool is_progress(const struct raft *r, const struct raft_message *message)
{
	const struct raft_append_entries_result *result = &message->append_entries_result;
	int i = guard_server_index(r, message->server_id);

	if (r->state != RAFT_LEADER || i < 0 || result->term != r->current_term || result->rejected)
		return false;
	return result->last_log_index > r->leader_state.progress[i].match_index &&
	       result->last_log_index <= r->last_stored;
}

void guard_commit_stored(struct log_guard *g, const struct raft_message *acknowledgement)
{
	struct raft *r = g->r;

	if (!guard_on(g, LOG_G14) || !is_progress(r, acknowledgement))
		return;
	for (unsigned i = 0; i < r->configuration.n; i++) {
		raft_index index = match_of(r, i, acknowledgement);

		if (index > r->commit_index && index <= r->last_stored &&
		    guard_term_of(r, index) == r->current_term &&
		    is_stored_by_majority(r, index, acknowledgement))
			r->commit_index = index;
	}
}
