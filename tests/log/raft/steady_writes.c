/* tests/log/raft/steady_writes.c: a leader whose own disk is always ahead of its followers, on libraft's fixture. */
#include <criterion/criterion.h>
#include <raft/fixture.h>
#include <stdlib.h>
#include <string.h>

#include "log/raft/guard.h"

enum { SERVERS = 3, WRITES = 100, PAUSE_MSEC = 5, NETWORK_MSEC = 15, DISK_MSEC = 2 };

static int apply_nothing(struct raft_fsm *fsm, const struct raft_buffer *buf, void **result)
{
	*result = NULL;
	return 0;
}

static void free_request(struct raft_apply *request, int status, void *result)
{
	free(request);
}

static void fail(void *arg, const char *what, int status)
{
	cr_assert_fail("%s failed: %d", what, status);
}

/* The most entries that a follower had acknowledged and the leader had not applied. One follower is down. */
static raft_index largest_backlog(unsigned closures)
{
	static struct raft_fixture fixture;
	struct raft_fsm fsm = {.version = 1, .apply = apply_nothing};
	struct log_guard *guard[SERVERS];
	struct raft_configuration conf;
	raft_index largest = 0;

	memset(&fixture, 0, sizeof fixture);
	raft_fixture_initialize(&fixture);
	for (unsigned i = 0; i < SERVERS; i++)
		raft_fixture_grow(&fixture, &fsm);
	raft_fixture_configuration(&fixture, SERVERS, &conf);
	raft_fixture_bootstrap(&fixture, &conf);
	raft_configuration_close(&conf);
	for (unsigned i = 0; i < SERVERS; i++) {
		guard[i] = log_guard_new(raft_fixture_get(&fixture, i),
					 &(struct log_guard_config){.closures = closures, .fatal = fail});
		raft_fixture_set_network_latency(&fixture, i, NETWORK_MSEC);
		raft_fixture_set_disk_latency(&fixture, i, DISK_MSEC);
	}
	raft_fixture_start(&fixture);
	raft_fixture_elect(&fixture, 0);
	raft_fixture_step_until_elapsed(&fixture, 500);
	raft_fixture_kill(&fixture, 2);
	struct raft *leader = raft_fixture_get(&fixture, 0);

	for (unsigned i = 0; i < WRITES; i++) {
		struct raft_buffer buf = {raft_calloc(1, 8), 8};

		cr_assert_eq(raft_apply(leader, calloc(1, sizeof(struct raft_apply)), &buf, 1, free_request),
			     0);
		log_guard_flush(guard[0]);
		raft_fixture_step_until_elapsed(&fixture, PAUSE_MSEC);
		raft_index backlog = leader->leader_state.progress[1].match_index - leader->last_applied;

		if (backlog > largest)
			largest = backlog;
	}
	cr_assert_gt(leader->leader_state.progress[1].match_index, WRITES / 2);
	raft_fixture_close(&fixture);
	for (unsigned i = 0; i < SERVERS; i++)
		log_guard_free(guard[i]);
	return largest;
}

Test(steady_writes, an_entry_is_applied_once_a_majority_has_it)
{
	cr_expect_eq(largest_backlog(LOG_GUARD_ALL), 0);
}

Test(steady_writes, the_library_alone_waits_for_a_pause)
{
	cr_expect_gt(largest_backlog(LOG_GUARD_ALL & ~(unsigned)LOG_G14), WRITES / 2);
}
