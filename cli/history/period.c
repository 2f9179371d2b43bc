/* cli/history/period.c: see period.h. */
#include "cli/history/period.h"

#include "cli/client/people.h"
#include "proto/value/moment.h"

static int read_time(const char *option, const char *text, int64_t *ret_usec, struct mu_err *err)
{
	if (text && mu_moment_parse(text, cli_now_usec(), &cli_zone, ret_usec, NULL))
		return mu_fail(err, MU_EINVAL,
			       "Invalid time specification: \"%s\" for %s (such as 2026-10-01 or now-7days)",
			       text, option);
	return 0;
}

int period_parse(const char *from, const char *to, int64_t *ret_from_usec, int64_t *ret_to_usec,
		 struct mu_err *err)
{
	int64_t to_usec = cli_now_usec();

	if (read_time("--to", to, &to_usec, err))
		return MU_EINVAL;
	int64_t from_usec = to_usec - PERIOD_DEFAULT_USEC;

	if (read_time("--from", from, &from_usec, err))
		return MU_EINVAL;
	if (from_usec < 0)
		from_usec = 0;
	if (from_usec >= to_usec)
		return mu_fail(err, MU_EINVAL, "--from must be before --to, which is now by default");
	*ret_from_usec = from_usec;
	*ret_to_usec = to_usec;
	return 0;
}
