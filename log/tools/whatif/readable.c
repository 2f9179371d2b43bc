/* log/tools/whatif/readable.c: see readable.h. */
#include "log/tools/whatif/readable.h"

#include <math.h>
#include <stdio.h>
#include <time.h>

struct readable readable_duration(double sec)
{
	static const struct {
		const char *name;
		long sec;
	} units[] = {{"d", 86400}, {"h", 3600}, {"min", 60}, {"s", 1}};
	struct readable result;
	long whole = lround(fabs(sec));

	for (size_t i = 0; i + 1 < sizeof units / sizeof *units; i++) {
		if (whole < units[i].sec)
			continue;
		int rest = (int)(whole % units[i].sec / units[i + 1].sec);
		int count = (int)(whole / units[i].sec);

		if (rest)
			(void)snprintf(result.text, sizeof result.text, "%d %s %d %s", count, units[i].name,
				       rest, units[i + 1].name);
		else
			(void)snprintf(result.text, sizeof result.text, "%d %s", count, units[i].name);
		return result;
	}
	(void)snprintf(result.text, sizeof result.text, "%.2g s", round(10 * fabs(sec)) / 10);
	return result;
}

struct readable readable_date(int64_t usec)
{
	struct readable result = {""};
	time_t sec = (time_t)(usec / 1000000);
	struct tm local;

	if (localtime_r(&sec, &local))
		(void)strftime(result.text, sizeof result.text, "%Y-%m-%d %H:%M:%S", &local);
	return result;
}
