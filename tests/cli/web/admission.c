/* tests/cli/web/admission.c: which tokens muster-web remembers. Budgets refill only when a test moves the clock. */
#include <criterion/criterion.h>
#include <stdio.h>

#include "cli/client/ask.h"
#include "cli/web/admission.h"

enum { RATE = 5, FAILURES_PER_ADDRESS = 4, SPENT_ADDRESS = 0, OTHER_ADDRESS = 1, NO_USER = 0 };

static int64_t now_msec = 1;

int64_t cli_mono_msec(void)
{
	return now_msec;
}

/* Sends token number TOKEN, which belongs to UID or is invalid. Returns whether a controller would be asked. */
static bool send_token(unsigned token, uint32_t uid, uint8_t address)
{
	static const struct web_route route = {0};
	struct web_request r = {.route = &route, .caller.uid = uid};
	struct web_ticket ticket = {0};
	char text[16];

	snprintf(text, sizeof text, "%u", token);
	bool entered = !web_limits_enter(&r, text, NULL, (struct mu_view){&address, 1}, &ticket);

	if (entered && uid == NO_USER)
		web_limits_count_failure(&ticket);
	else if (entered)
		cr_assert_eq(web_limits_admit_user(&r, &ticket), 0);
	web_limits_leave(&ticket);
	return entered;
}

/* Valid tokens have their user's ID as their number. */
static void send_valid(unsigned first, unsigned last)
{
	for (unsigned token = first; token <= last; token++)
		cr_assert(send_token(token, token, OTHER_ADDRESS));
}

/* From now on, this address is served only with tokens that the server remembers. */
static void spend_address(void)
{
	enum { FIRST_INVALID = 1000000 };

	for (unsigned i = 0; i < FAILURES_PER_ADDRESS; i++)
		cr_assert(send_token(FIRST_INVALID + i, NO_USER, SPENT_ADDRESS));
	cr_assert_not(send_token(FIRST_INVALID + FAILURES_PER_ADDRESS, NO_USER, SPENT_ADDRESS));
}

static bool is_remembered(unsigned token)
{
	return send_token(token, token, SPENT_ADDRESS);
}

static void start(void)
{
	web_limits_init(&(struct web_limits){.requests = 4, .streams = 8, .rate = RATE});
	send_valid(1, WEB_KNOWN_TOKENS_MAX);
}

TestSuite(web_admission, .init = start, .fini = web_limits_done);

Test(web_admission, invalid_tokens_displace_no_valid_one)
{
	for (unsigned i = 1; i <= 2 * WEB_KNOWN_TOKENS_MAX; i++) {
		now_msec += 1000;
		cr_assert(send_token(WEB_KNOWN_TOKENS_MAX + i, NO_USER, OTHER_ADDRESS));
	}
	spend_address();
	for (unsigned token = 1; token <= WEB_KNOWN_TOKENS_MAX; token++)
		cr_assert(is_remembered(token), "token %u", token);
}

Test(web_admission, the_least_recently_used_token_makes_room)
{
	send_valid(1, 1);
	send_valid(WEB_KNOWN_TOKENS_MAX + 1, WEB_KNOWN_TOKENS_MAX + 1);
	spend_address();
	for (unsigned token = 1; token <= WEB_KNOWN_TOKENS_MAX + 1; token++)
		cr_assert_eq(is_remembered(token), token != 2, "token %u", token);
}

Test(web_admission, an_expired_token_frees_its_place)
{
	cr_assert(send_token(2, NO_USER, OTHER_ADDRESS));
	send_valid(WEB_KNOWN_TOKENS_MAX + 1, WEB_KNOWN_TOKENS_MAX + 1);
	spend_address();
	cr_assert(is_remembered(1));
}
