/* proto/value/cron.h: the time fields of a scrontab entry, and the time of its next run. Pure. */
#ifndef PROTO_VALUE_CRON_H
#define PROTO_VALUE_CRON_H

#include <stdbool.h>
#include <stdint.h>

#include "proto/base/err.h"
#include "proto/schema/recurring.pb-c.h"

enum { MU_CRON_TABLE_BYTES_MAX = 64 * 1024, MU_CRON_ENTRIES_MAX = 200 };

/* Bit N of a field stands for its value N. Sunday is 0. */
struct mu_cron {
	uint64_t minute, hour, day, month, weekday;
	bool either_day; /* neither day field starts with '*': one of them must match, not both */
	bool fixed_time; /* neither the minute nor the hour starts with '*' */
};

/* Parses the five fields, or a shortcut such as @daily, at the start of TEXT. *RET_END points behind them.
 * Returns 0, or MU_ESYNTAX with the field and the value. A date that never occurs is an error. */
int mu_cron_parse(const char *text, struct mu_cron *ret, const char **ret_end, struct mu_err *err);

/* The first run after AFTER_SEC, in seconds since 1970. ZONE may be NULL, for UTC.
 *
 * Where the clock is changed, the rules are those of Debian's cron(8). An entry with a fixed time runs once:
 * at the moment of the change if its time is skipped, and at the first occurrence if its time is repeated.
 * Other entries follow the clock. */
int64_t mu_cron_next(const struct mu_cron *cron, const Mu__TimeZone *zone, int64_t after_sec);

/* The offset of ZONE from UTC at the time SEC. */
int32_t mu_zone_offset_sec(const Mu__TimeZone *zone, int64_t sec);

#endif
