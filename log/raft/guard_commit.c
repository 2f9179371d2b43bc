/* log/raft/guard_commit.c: the workaround for G14 of guard.h. */
#include "log/raft/guard_int.h"

static bool is_stored_by_majority(const struct raft *r, raft_index index)
{
	unsigned voters = 0, copies = 0;

	for (unsigned i = 0; i < r->configuration.n; i++) {
		if (r->configuration.servers[i].role != RAFT_VOTER)
			continue;
		voters++;
		if (r->leader_state.progress[i].match_index >= index)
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
		raft_index index = r->leader_state.progress[i].match_index;

		if (index > r->commit_index && index <= r->last_stored &&
		    guard_term_of(r, index) == r->current_term && is_stored_by_majority(r, index))
			r->commit_index = index;
	}
}
