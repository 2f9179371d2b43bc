/* proto/value/moment.c: see moment.h. */
#include "proto/value/moment.h"

#include <stdbool.h>
#include <time.h>

/* Unix seconds, or ISO 8601 with a zone. Shorter numbers are dates such as MMDDYY. */
static bool parse_absolute_time(const char *text, int64_t *ret_usec)
{
	struct tm tm = {0};
	const char *end = strptime(text, "%Y-%m-%dT%H:%M:%S%z", &tm);
	int64_t sec = -tm.tm_gmtoff;
	int day = tm.tm_mday;

	if (end && !*end)
		sec += timegm(&tm);
	else if (mu_number_parse("time", text, 100000000, UINT32_MAX, &sec, NULL))
		return false;
	*ret_usec = sec * 1000000;
	return sec > 0 && tm.tm_mday == day;
}

int mu_moment_parse(const char *text, int64_t now_usec, const struct mu_zone *zone, int64_t *ret_usec,
		    struct mu_err *err)
{
	return parse_absolute_time(text, ret_usec) ? 0
						   : mu_date_parse(text, now_usec, 0, zone, ret_usec, err);
}
