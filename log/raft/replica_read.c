/* log/raft/replica_read.c: pings, which show that a peer is up and carry the rounds of guard_read.h.
 *
 *   ping    no bytes; its call number is the round
 *   answer  u64 term, u64 the leader that it follows or 0, u64 0, u32 milliseconds since it last heard that leader
 *
 * Only a leader of 0.7.0 reads the last field, for its lease. */
#include <stdlib.h>
#include <sys/param.h>

#include "log/raft/guard_read.h"
#include "log/raft/replica_int.h"
#include "proto/base/alloc.h"
#include "proto/base/little_endian.h"

enum { FOLLOWER_PING_MSEC = 200, AT_LEADER = 8, AT_AGE = 24, ANSWER_BYTES = 28 };

struct replica_read {
	struct replica_read *next;
	uint64_t round;
	log_confirmed cb;
	void *arg;
};

/* Returns the round. */
static uint64_t ping_peers(struct log_replica *r)
{
	uint64_t round = r->raft_open ? log_guard_round_begin(r->guard) : 0;

	for (struct replica_peer *p = r->peers; p; p = p->next)
		if (p->raft)
			(void)transport_link_send(p->raft, REPLICA_PING, REPLICA_ASK, round,
						  (struct mu_view){NULL, 0}, NULL, NULL);
	return round;
}

void replica_ping_tick(struct log_replica *r)
{
	if (r->role != LOG_LEADER && replica_now_msec(r) < r->ping_next_msec)
		return;
	r->ping_next_msec = replica_now_msec(r) + FOLLOWER_PING_MSEC;
	(void)ping_peers(r);
}

void replica_ping_answer(struct log_replica *r, const struct transport_from *from, uint64_t round)
{
	uint8_t bytes[ANSWER_BYTES] = {0};

	if (r->raft_open) {
		struct log_guard_following following = log_guard_following(r->guard);

		uv_update_time(r->config.loop);
		uint64_t age_msec = replica_now_msec(r) - r->raft.election_timer_start;

		mu_put_le64(bytes, following.term);
		mu_put_le64(bytes + AT_LEADER, following.leader);
		mu_put_le32(bytes + AT_AGE, (uint32_t)MIN(age_msec, UINT32_MAX));
	}
	(void)transport_answer(r->transport, from->connection, REPLICA_PING, REPLICA_ANSWER, round,
			       (struct mu_view){bytes, sizeof bytes});
}

void replica_ping_answered(struct log_replica *r, uint64_t from, uint64_t round, struct mu_view bytes)
{
	if (bytes.len != ANSWER_BYTES || !r->raft_open)
		return;
	struct log_guard_following answer = {mu_get_le64(bytes.data), mu_get_le64(bytes.data + AT_LEADER)};

	log_guard_round_answered(r->guard, round, from, answer);
	replica_reads_settle(r);
}

void replica_reads_settle(struct log_replica *r)
{
	while (r->reads) {
		struct replica_read read = *r->reads;
		bool leads = log_replica_accepts_proposals(r);

		if (leads && !log_guard_round_confirmed(r->guard, read.round))
			return;
		free(r->reads);
		r->reads = read.next;
		if (!r->reads)
			r->reads_tail = &r->reads;
		read.cb(read.arg, leads ? 0 : MU_ENOTLEADER);
	}
}

void log_replica_confirm(struct log_replica *r, log_confirmed cb, void *arg)
{
	if (!log_replica_accepts_proposals(r)) {
		cb(arg, MU_ENOTLEADER);
		return;
	}
	if (log_guard_round_confirmed(r->guard, UINT64_MAX)) { /* It is the only voter. */
		cb(arg, 0);
		return;
	}
	struct replica_read *read = mu_malloc(sizeof *read);

	*read = (struct replica_read){.round = ping_peers(r), .cb = cb, .arg = arg};
	*r->reads_tail = read;
	r->reads_tail = &read->next;
}
