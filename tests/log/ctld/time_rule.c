/* Which clock the cluster's time follows. */
#include "log/ctld/watch/time_rule.h"

#include <criterion/criterion.h>

enum { HOUR = 3600, WEEK = 7 * 86400, YEAR = 365 * 86400, NONE = INT32_MIN };
enum { VERIFIED = 1, CHECKED = 2, UNWITNESSED = 4 };

/* Times are seconds from the cluster's time, which is also that of the last entry. */
static const struct {
	const char *name;
	int flags, wall, peer, nodes, expected;
	bool verified;
} cases[] = {
    {"a small step", VERIFIED, 20, NONE, NONE, 20, true},
    {"a small step back", VERIFIED, -20, NONE, NONE, -20, true},
    {"a large step", VERIFIED | CHECKED, YEAR, NONE, 0, 0, true},
    {"a large step back", VERIFIED | CHECKED, -HOUR, NONE, 0, 0, true},
    {"a step without nodes", VERIFIED | UNWITNESSED, HOUR, NONE, NONE, 0, true},
    {"agents that started after the same step", VERIFIED, YEAR, NONE, YEAR, 0, true},
    {"a suspended controller", VERIFIED | CHECKED, HOUR, NONE, HOUR, HOUR, true},
    {"a suspended controller with a wrong clock", VERIFIED | CHECKED, YEAR, NONE, HOUR, HOUR, true},
    {"only the nodes are ahead", VERIFIED | CHECKED, 0, NONE, YEAR, 0, true},
    {"the leader has accepted a step", VERIFIED, 0, HOUR, NONE, HOUR, true},
    {"the leader has accepted a step back", VERIFIED, -HOUR, -HOUR, NONE, -HOUR, true},
    {"an old message of the leader", VERIFIED, 0, -HOUR, NONE, 0, true},
    {"a quick restart", 0, 5, NONE, NONE, 5, true},
    {"a restart with a wrong clock beside a peer", 0, YEAR, 10, NONE, 10, true},
    {"a restart with a wrong clock beside nodes", CHECKED, YEAR, NONE, HOUR, HOUR, true},
    {"a restart with a clock in the past", CHECKED, -YEAR, NONE, HOUR, HOUR, true},
    {"everything was off", 0, YEAR, NONE, YEAR - 100, YEAR, true},
    {"everything was off, and the clock is wrong", 0, YEAR, NONE, WEEK, WEEK, false},
    {"the nodes are not up yet", 0, WEEK, NONE, NONE, 0, false},
    {"all nodes are powered down", UNWITNESSED, WEEK, NONE, NONE, WEEK, true},
    {"all nodes are powered down, for too long", UNWITNESSED, YEAR, NONE, NONE, 0, false},
    {"the log is ahead of all clocks", 0, -YEAR, NONE, -YEAR, -YEAR, true},
};

static int64_t at(int sec)
{
	return sec == NONE ? 0 : (INT64_C(1800000000) + sec) * 1000000;
}

Test(time_rule, table)
{
	for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
		struct ctl_time_sources sources = {.wall_usec = at(cases[i].wall),
						   .log_usec = at(0),
						   .peer_usec = at(cases[i].peer),
						   .nodes_usec = at(cases[i].nodes),
						   .nodes_checked = cases[i].flags & CHECKED,
						   .unwitnessed = cases[i].flags & UNWITNESSED};
		struct ctl_time next =
		    ctl_time_next((struct ctl_time){at(0), cases[i].flags & VERIFIED, 0}, &sources);

		cr_expect_eq(next.usec, at(cases[i].expected), "%s: time", cases[i].name);
		cr_expect_eq(next.verified, cases[i].verified, "%s: verified", cases[i].name);
	}
}

/* The time after ROUNDS of 20 s, in each of which the wall clock gains GAIN_SEC. */
static int64_t follow(int rounds, int gain_sec)
{
	struct ctl_time time = {at(0), true, 0};

	for (int i = 1; i <= rounds; i++) {
		struct ctl_time_sources sources = {.wall_usec = at(i * (20 + gain_sec)),
						   .log_usec = time.usec,
						   .elapsed_usec = at(20) - at(0)};

		time.usec += sources.elapsed_usec;
		time = ctl_time_next(time, &sources);
	}
	return time.usec;
}

Test(time_rule, small_steps_add_up)
{
	cr_expect_eq(follow(8, 25), at(8 * 20 + 25), "only the first step is followed");
	cr_expect_eq(follow(100, 1), at(100 * 21), "a slewed clock is followed");
}
