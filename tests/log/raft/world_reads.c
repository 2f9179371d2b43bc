/* tests/log/raft/world_reads.c: see world_reads.h. */
#include "tests/log/raft/world_reads.h"

#include <string.h>

#include "log/raft/guard_read.h"
#include "proto/base/alloc.h"

/* There and back. One that is lost is never freed, like the world's other messages. */
struct ping {
	struct world_reader *from, *to;
	unsigned incarnation; /* of the sender: the answer takes the connection that the ping came by */
	uint64_t round;
	raft_time sent, age;
	struct log_guard_following answer;
};

static void take_answer(void *arg)
{
	const struct ping *ping = arg;
	struct world_reader *leader = ping->from;

	log_guard_round_answered(leader->guard, ping->round, ping->to->number + 1, ping->answer);
	if (ping->answer.leader == leader->number + 1 && ping->age <= ping->sent) {
		leader->vouched[ping->to->number].term = ping->answer.term;
		leader->vouched[ping->to->number].until =
		    ping->sent - ping->age + leader->raft->election_timeout / 2;
	}
}

static void take_ping(void *arg)
{
	struct ping *ping = arg;
	struct sim *sim = ping->to->sim;

	ping->answer = log_guard_following(ping->to->guard);
	ping->age = sim->now - ping->to->raft->election_timer_start;
	if (ping->incarnation == sim->server[ping->from->number].incarnation)
		sim_send(sim, ping->to->number, ping->from->number, take_answer, ping);
}

void world_read_begin(struct world_reader *reader, uint64_t least_pos)
{
	struct sim *sim = reader->sim;
	uint64_t round = log_guard_round_begin(reader->guard);

	for (unsigned i = 0; i < sim->count; i++) {
		if (i == reader->number)
			continue;
		struct ping *ping = mu_malloc(sizeof *ping);

		*ping = (struct ping){.from = reader,
				      .to = &reader->all[i],
				      .incarnation = sim->server[reader->number].incarnation,
				      .round = round,
				      .sent = sim->now};
		sim_send(sim, reader->number, i, take_ping, ping);
	}
	if (reader->count < WORLD_READS_MAX)
		reader->waiting[reader->count++] = (struct world_read){round, least_pos};
}

static bool has_lease(const struct world_reader *reader)
{
	const struct raft *r = reader->raft;
	unsigned vouchers = 1;

	for (unsigned i = 0; i < reader->sim->count; i++)
		if (reader->vouched[i].term == r->current_term && reader->vouched[i].until > reader->sim->now)
			vouchers++;
	return log_guard_settled(reader->guard) && vouchers > r->configuration.n / 2;
}

bool world_read_take(struct world_reader *reader, uint64_t *ret_least_pos)
{
	if (reader->raft->state != RAFT_LEADER)
		reader->count = 0;
	if (!reader->count)
		return false;
	if (reader->lease ? !has_lease(reader)
			  : !log_guard_round_confirmed(reader->guard, reader->waiting[0].round))
		return false;
	*ret_least_pos = reader->waiting[0].least_pos;
	reader->count--;
	memmove(reader->waiting, reader->waiting + 1, reader->count * sizeof *reader->waiting);
	return true;
}
