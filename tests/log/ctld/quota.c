/* tests/log/ctld/quota.c: the rules of log/ctld/runtime/quota.h. Each test has a process, and so a table, of its own. */
#include <criterion/criterion.h>
#include <criterion/parameterized.h>
#include <string.h>

#include "log/ctld/runtime/quota.h"

enum { ANN = 1000, BOB = ANN + 1024, CAT = 7, START_MSEC = 5000, TRIES = 300000 };
#define MIB (INT64_C(1) << 20)

static void configure(const char *parameters)
{
	Mu__KeyValue pair = MU__KEY_VALUE__INIT, *pairs = &pair;
	Mu__Config config = MU__CONFIG__INIT;

	pair.key = "SlurmctldParameters";
	pair.value = (char *)parameters;
	config.key = &pairs;
	config.n_key = 1;
	ctl_quota_configure(&config);
}

/* How often OWNER can hold AMOUNT. */
static int hold_all(enum ctl_quota quota, uint64_t owner, int64_t amount)
{
	int count = 0;

	while (count < TRIES && ctl_quota_try_hold(quota, owner, amount, START_MSEC))
		count++;
	return count;
}

/* How often OWNER can spend AMOUNT at NOW_MSEC. */
static int spend_all(enum ctl_quota quota, uint64_t owner, int64_t amount, int64_t now_msec)
{
	int count = 0;

	for (; count < TRIES && !ctl_quota_wait_msec(quota, owner, now_msec); count++)
		ctl_quota_spend(quota, owner, amount, now_msec);
	return count;
}

struct held_case {
	char parameters[40];
	enum ctl_quota quota;
	int64_t room, amount;
	int ann, bob, cat, cancellations; /* what each gets, in this order */
};

ParameterizedTestParameters(quota, held)
{
	static struct held_case cases[] = {
	    {"user_waits=5", CTL_QUOTA_WAITS, 1000, 1, 5, 5, 5, 5},
	    {"", CTL_QUOTA_WAITS, 1000000, 1, 8192, 8192, 8192, 8192},
	    /* Each takes half of what is left. */
	    {"", CTL_QUOTA_WAITS, 64, 1, 32, 16, 8, 4},
	    {"user_waits=0", CTL_QUOTA_WAITS, 64, 1, 32, 16, 8, 4},
	    {"user_waits=20", CTL_QUOTA_WAITS, 64, 1, 20, 20, 12, 4},
	    {"", CTL_QUOTA_REQUESTS, 2, 1, 1, 1, 0, 1},
	    /* The last request may pass the limit, and so may the first. */
	    {"user_request_mib=10", CTL_QUOTA_REQUEST_BYTES, 1024 * MIB, 4 * MIB, 3, 3, 3, 3},
	    {"user_request_mib=1", CTL_QUOTA_REQUEST_BYTES, 1024 * MIB, 8 * MIB, 1, 1, 1, 1},
	    /* What writes in progress hold does not narrow other users' rate. */
	    {"user_write_mib=8", CTL_QUOTA_WRITE_BYTES, 2 * MIB, MIB, 2, 2, 2, 2},
	};

	return cr_make_param_array(struct held_case, cases, sizeof cases / sizeof *cases);
}

ParameterizedTest(struct held_case *c, quota, held)
{
	configure(c->parameters);
	ctl_quota_set_room(c->quota, c->room);
	cr_assert_eq(hold_all(c->quota, ANN, c->amount), c->ann, "%s", c->parameters);
	cr_assert_eq(hold_all(c->quota, BOB, c->amount), c->bob, "%s", c->parameters);
	cr_assert_eq(hold_all(c->quota, CAT, c->amount), c->cat, "%s", c->parameters);
	cr_assert_eq(hold_all(c->quota, ctl_quota_owner(ANN, true), c->amount), c->cancellations, "%s",
		     c->parameters);
	ctl_quota_release(c->quota, ANN, c->ann * c->amount);
	ctl_quota_release(c->quota, BOB, c->bob * c->amount);
	ctl_quota_release(c->quota, CAT, c->cat * c->amount);
	cr_assert_eq(hold_all(c->quota, ANN, c->amount), c->ann, "after the release, with %s", c->parameters);
}

struct spent_case {
	char parameters[40];
	enum ctl_quota quota;
	int64_t room, amount, pause_msec;
	int at_once, after_pause;
};

ParameterizedTestParameters(quota, spent)
{
	static struct spent_case cases[] = {
	    {"", CTL_QUOTA_DENIALS, CTL_QUOTA_AMPLE, 1, 2999, 20, 0},
	    {"", CTL_QUOTA_DENIALS, CTL_QUOTA_AMPLE, 1, 30001, 20, 10},
	    /* What is not used is not saved up. */
	    {"", CTL_QUOTA_DENIALS, CTL_QUOTA_AMPLE, 1, 6000000, 20, 20},
	    {"", CTL_QUOTA_DENIALS, CTL_QUOTA_AMPLE, 1, -1000, 20, 0},
	    {"user_log_mib=24", CTL_QUOTA_LOG_BYTES, CTL_QUOTA_AMPLE, MIB, 3600000, 24, 1},
	    /* 100,000 submissions fit, even if each has another environment of 32 KiB. */
	    {"", CTL_QUOTA_LOG_BYTES, CTL_QUOTA_AMPLE, 32768, 0, 131072, 0},
	    /* A small room lowers the rate too. */
	    {"", CTL_QUOTA_LOG_BYTES, 48 * MIB, MIB, 3600000, 48, 2},
	    {"user_log_mib=0", CTL_QUOTA_LOG_BYTES, 48 * MIB, MIB, 0, TRIES, TRIES},
	    {"user_write_percent=25", CTL_QUOTA_WRITE_USEC, CTL_QUOTA_AMPLE, 1000, 100, 50, 25},
	    /* A request that passes the limit is paid for afterwards. */
	    {"user_write_mib=1", CTL_QUOTA_WRITE_BYTES, CTL_QUOTA_AMPLE, 4 * MIB, 2900, 1, 0},
	    {"user_write_mib=1", CTL_QUOTA_WRITE_BYTES, CTL_QUOTA_AMPLE, 4 * MIB, 3100, 1, 1},
	};

	return cr_make_param_array(struct spent_case, cases, sizeof cases / sizeof *cases);
}

ParameterizedTest(struct spent_case *c, quota, spent)
{
	configure(c->parameters);
	ctl_quota_set_room(c->quota, c->room);
	cr_assert_eq(spend_all(c->quota, ANN, c->amount, START_MSEC), c->at_once);
	cr_assert_eq(spend_all(c->quota, BOB, c->amount, START_MSEC), c->at_once, "another user");
	cr_assert_eq(spend_all(c->quota, ctl_quota_owner(ANN, true), c->amount, START_MSEC), c->at_once,
		     "cancellations");
	cr_assert_eq(spend_all(c->quota, ANN, c->amount, START_MSEC + c->pause_msec), c->after_pause);
}

Test(quota, the_advised_wait_is_just_enough)
{
	configure("user_tokens=60");
	ctl_quota_spend(CTL_QUOTA_TOKENS, ANN, 69, START_MSEC);
	unsigned wait_msec = ctl_quota_wait_msec(CTL_QUOTA_TOKENS, ANN, START_MSEC);

	cr_assert(wait_msec >= 10000 && wait_msec <= 10001, "%u", wait_msec);
	for (unsigned msec = 1; msec < wait_msec - 1; msec++)
		cr_assert(ctl_quota_wait_msec(CTL_QUOTA_TOKENS, ANN, START_MSEC + msec) > 0);
	cr_assert_eq(ctl_quota_wait_msec(CTL_QUOTA_TOKENS, ANN, START_MSEC + wait_msec + 1), 0);
}

Test(quota, a_new_setting_applies_to_what_is_held)
{
	configure("user_waits=10");
	cr_assert_eq(hold_all(CTL_QUOTA_WAITS, ANN, 1), 10);
	configure("user_waits=4");
	ctl_quota_release(CTL_QUOTA_WAITS, ANN, 6);
	cr_assert_eq(hold_all(CTL_QUOTA_WAITS, ANN, 1), 0);
	configure("user_waits=7");
	cr_assert_eq(hold_all(CTL_QUOTA_WAITS, ANN, 1), 3);
}

Test(quota, a_refusal_names_the_setting_and_is_counted)
{
	struct mu_err err = {0};

	configure("user_waits=5");
	cr_assert_eq(ctl_quota_refuse(CTL_QUOTA_WAITS, ANN, START_MSEC, &err), MU_ENOTREADY);
	cr_assert(strstr(err.text, "waiting commands (SlurmctldParameters=user_waits=5); wait for fewer"),
		  "%s", err.text);
	ctl_quota_set_room(CTL_QUOTA_WAITS, 4);
	ctl_quota_refuse(CTL_QUOTA_WAITS, ANN, START_MSEC, &err);
	cr_assert(strstr(err.text, "user_waits=5, lowered because"), "%s", err.text);
	cr_assert_eq(ctl_quota_refusals(CTL_QUOTA_WAITS), 2);
	cr_assert_eq(ctl_quota_refusals(CTL_QUOTA_REQUESTS), 0);
}
