/* log/tools/whatif/readable.h: waits and dates as people read them. */
#ifndef LOG_TOOLS_WHATIF_READABLE_H
#define LOG_TOOLS_WHATIF_READABLE_H

#include <stdint.h>

/* Returned by value, so that several can be arguments of one printf. */
struct readable {
	char text[32];
};

/* The size of SEC in its two largest units: "3 h 6 min", "45 s", "0.4 s". */
struct readable readable_duration(double sec);
/* "2026-10-01 15:00:00", in the local time zone. */
struct readable readable_date(int64_t usec);

#endif
