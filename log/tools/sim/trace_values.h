/* log/tools/sim/trace_values.h: the forms in which job traces write numbers, durations and times. Each function
 * returns false for any other text. */
#ifndef LOG_TOOLS_SIM_TRACE_VALUES_H
#define LOG_TOOLS_SIM_TRACE_VALUES_H

#include <stdbool.h>
#include <stdint.h>

/* An empty field, or a word such as NaN that stands for one. */
bool trace_is_missing(const char *text);

/* A decimal number of less than 1e10 either way, rounded up. The mark may be a comma. A number such as 1,234 is refused
 * as ambiguous, and so is 1.234 in a file whose DELIMITER is a semicolon. */
bool trace_number(const char *text, char delimiter, int64_t *ret);

/* A number of seconds, or [DAYS-]HOURS:MINUTES:SECONDS. */
bool trace_duration(const char *text, char delimiter, int64_t *ret_sec);

struct trace_time {
	int64_t sec; /* since 1970, or since whatever the trace counts from */
	bool is_date;
};
/* A number of seconds that is not negative, or a date that begins with the year, as in ISO 8601. Its zone is UTC unless
 * it has one. */
bool trace_time(const char *text, char delimiter, struct trace_time *ret);

#endif
