/* tests/proto/value/cron.c: schedules against the C library's calendar, and against a clock stepped by the minute. */
#include <criterion/criterion.h>
#include <stdio.h>
#include <time.h>

#include "proto/value/cron.h"

static struct mu_cron parsed(const char *text)
{
	struct mu_cron cron;
	struct mu_err err = {0};
	const char *end;

	cr_assert_eq(mu_cron_parse(text, &cron, &end, &err), 0, "%s: %s", text, err.text);
	return cron;
}

static int64_t utc(const char *text)
{
	struct tm tm = {0};

	cr_assert(strptime(text, "%Y-%m-%d %H:%M:%S", &tm));
	return timegm(&tm);
}

Test(cron, next_run)
{
	static const struct {
		const char *schedule, *after, *next;
	} rows[] = {
	    {"* * * * *", "2026-03-04 08:20:00", "2026-03-04 08:21:00"},
	    {"* * * * *", "2026-03-04 08:21:05", "2026-03-04 08:22:00"},
	    {"1-5,30 8-17/2 * * wed", "2026-03-04 08:30:00", "2026-03-04 10:01:00"},
	    {"1-5,30 8-17/2 * * WED", "2026-03-04 16:30:00", "2026-03-11 08:01:00"},
	    {"0 0 * * 7", "2026-03-04 00:00:00", "2026-03-08 00:00:00"},
	    {"0 0 * * sat-sun", "2026-03-07 00:00:00", "2026-03-08 00:00:00"},
	    {"0 0 13 * friday", "2026-03-04 00:00:00", "2026-03-06 00:00:00"},
	    {"0 0 */2 * fri", "2026-03-04 00:00:00", "2026-03-13 00:00:00"},
	    {"0 0 31 * *", "2026-03-31 00:00:00", "2026-05-31 00:00:00"},
	    {"0 0 29 Feb *", "2096-03-01 00:00:00", "2104-02-29 00:00:00"},
	    {"10/20 * * * *", "2026-03-04 08:30:00", "2026-03-04 08:50:00"},
	    {"@yearly", "2026-12-31 23:59:59", "2027-01-01 00:00:00"},
	    {"@monthly", "2028-02-01 00:00:00", "2028-03-01 00:00:00"},
	    {"@weekly", "2026-03-04 00:00:00", "2026-03-08 00:00:00"},
	    {"@Daily", "2026-03-04 00:00:00", "2026-03-05 00:00:00"},
	    {"@hourly", "2026-03-04 00:00:00", "2026-03-04 01:00:00"},
	    {"@elevenses", "2026-03-04 00:00:00", "2026-03-04 11:00:00"},
	    {"@fika", "2026-03-04 00:00:00", "2026-03-04 15:00:00"},
	    {"@teatime", "2026-03-04 00:00:00", "2026-03-04 16:00:00"},
	};

	for (size_t i = 0; i < sizeof rows / sizeof *rows; i++) {
		struct mu_cron cron = parsed(rows[i].schedule);

		cr_expect_eq(mu_cron_next(&cron, NULL, utc(rows[i].after)), utc(rows[i].next), "%s after %s",
			     rows[i].schedule, rows[i].after);
	}
}

Test(cron, malformed)
{
	static const char *const rows[][2] = {
	    {"", "minute is missing"},		 {"* * * *", "day of week is missing"},
	    {"60 * * * *", "minute \"60\""},	 {"* 24 * * *", "hour \"24\""},
	    {"* * 0 * *", "day of month \"0\""}, {"* * * 13 *", "month \"13\""},
	    {"* * * * 8", "day of week \"8\""},	 {"5-1 * * * *", "minute \"5-1\""},
	    {"*/0 * * * *", "minute \"*/0\""},	 {"1, * * * *", "minute \"1,\""},
	    {"1- * * * *", "minute \"1-\""},	 {"* * * ju *", "month \"ju\""},
	    {"4294967297 * * * *", "minute"},	 {"* * * * /bin/true", "day of week \"/bin/true\""},
	    {"0 0 30 feb *", "never"},		 {"@reboot", "shortcut \"@reboot\""},
	};

	for (size_t i = 0; i < sizeof rows / sizeof *rows; i++) {
		struct mu_cron cron;
		struct mu_err err = {0};
		const char *end;

		cr_expect_eq(mu_cron_parse(rows[i][0], &cron, &end, &err), MU_ESYNTAX, "%s", rows[i][0]);
		cr_expect(strstr(err.text, rows[i][1]), "%s: %s", rows[i][0], err.text);
	}
}

static bool shows(const struct mu_cron *cron, int64_t local)
{
	struct tm tm;

	gmtime_r(&(time_t){local}, &tm);
	return (cron->minute >> tm.tm_min & 1) && (cron->hour >> tm.tm_hour & 1);
}

/* Whatever the moment at which it is asked, the next run is the next one of a daemon that wakes every minute. */
Test(cron, clock_changes)
{
	enum { MINUTES = 6 * 1440, DAY = 86400 };
	static const char *const schedules[] = {"30 2 * * *",	  "0 2 * * *",	  "0 3 * * *",	"59 1 * * *",
						"0,45 1-3 * * *", "*/20 * * * *", "30 * * * *", "* 2 * * *"};
	const int64_t start = utc("2026-03-27 00:00:00");
	Mu__ZoneSpan spans[] = {{.offset_sec = 3600},
				{.from_sec = start + DAY + 3600, .offset_sec = 7200},
				{.from_sec = start + 2 * DAY + 3600, .offset_sec = 3600},
				{.from_sec = start + 3 * DAY + 7200, .offset_sec = -5 * 3600},
				{.from_sec = start + 3 * DAY + 9000, .offset_sec = 1800}};
	Mu__ZoneSpan *list[] = {&spans[0], &spans[1], &spans[2], &spans[3], &spans[4]};
	Mu__TimeZone zone = {.n_span = 5, .span = list};

	for (size_t i = 0; i < sizeof schedules / sizeof *schedules; i++) {
		struct mu_cron cron = parsed(schedules[i]);
		int64_t reached = start + 3600, asked = start;

		for (int64_t now = start + 60; now < start + MINUTES * 60; now += 60) {
			int64_t local = now + mu_zone_offset_sec(&zone, now);
			bool runs = !cron.fixed_time && shows(&cron, local);

			for (; cron.fixed_time && reached < local; reached += 60)
				runs = runs || shows(&cron, reached + 60);
			for (; runs && asked < now; asked += 30)
				cr_assert_eq(mu_cron_next(&cron, &zone, asked), now, "%s at second %lld",
					     schedules[i], (long long)(asked - start));
		}
		cr_expect_gt(asked, start + 4 * DAY);
	}
}
