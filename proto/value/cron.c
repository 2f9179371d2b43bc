/* proto/value/cron.c: see cron.h. "Local" times are seconds since 1970 as the wall clock shows them. */
#include "proto/value/cron.h"

#include <assert.h>
#include <string.h>
#include <strings.h>

enum { MINUTE = 60, HOUR = 3600, DAY = 86400, FIELDS = 5, SUNDAY_TOO = 7 };
/* The calendar repeats after 400 years. February 29 on a given weekday can be 40 years away. */
enum { DAYS_IN_CYCLE = 146097 };

#define BLANKS " \t"

static const struct field {
	const char *name;
	unsigned min, max;
	const char *const *words; /* for the values from MIN on */
} fields[FIELDS] = {
    {"minute", 0, 59, NULL},
    {"hour", 0, 23, NULL},
    {"day of month", 1, 31, NULL},
    {"month", 1, 12,
     (const char *const[]){"january", "february", "march", "april", "may", "june", "july", "august",
			   "september", "october", "november", "december", NULL}},
    {"day of week", 0, 7,
     (const char *const[]){"sunday", "monday", "tuesday", "wednesday", "thursday", "friday", "saturday",
			   NULL}},
};

static const struct {
	const char *name, *fields;
} shortcuts[] = {
    {"@yearly", "0 0 1 1 *"},	  {"@annually", "0 0 1 1 *"}, {"@monthly", "0 0 1 * *"},
    {"@weekly", "0 0 * * 0"},	  {"@daily", "0 0 * * *"},    {"@midnight", "0 0 * * *"},
    {"@hourly", "0 * * * *"},	  {"@fika", "0 15 * * *"},    {"@teatime", "0 16 * * *"},
    {"@elevenses", "0 11 * * *"},
};

static bool has(uint64_t bits, int64_t value)
{
	return bits >> value & 1;
}

static bool take_number(const char **at, unsigned *ret)
{
	size_t len = strspn(*at, "0123456789");
	unsigned value = 0;

	if (!len || len > 4)
		return false;
	while (len--)
		value = value * 10 + (unsigned)(*(*at)++ - '0');
	*ret = value;
	return true;
}

/* A number in the field's range, or at least three letters of a name. */
static bool take_value(const struct field *field, const char **at, unsigned *ret)
{
	size_t len = strcspn(*at, BLANKS ",-/");

	for (unsigned i = 0; len >= 3 && field->words && field->words[i]; i++)
		if (strncasecmp(*at, field->words[i], len) == 0) {
			*at += len;
			*ret = field->min + i;
			return true;
		}
	return take_number(at, ret) && *ret >= field->min && *ret <= field->max;
}

/* "*", "N" or "N-M", each with an optional "/STEP". "N/STEP" runs to the end of the range. */
static bool take_range(const struct field *field, const char **at, uint64_t *bits)
{
	unsigned low = field->min, high = field->max, step = 1;

	if (**at == '*') {
		++*at;
	} else if (!take_value(field, at, &low)) {
		return false;
	} else if (**at == '-') {
		++*at;
		if (!take_value(field, at, &high))
			return false;
		if (field->max == SUNDAY_TOO && low && !high) /* "fri-sun" */
			high = SUNDAY_TOO;
	} else if (**at != '/') {
		high = low;
	}
	if (**at == '/') {
		++*at;
		if (!take_number(at, &step))
			return false;
	}
	for (unsigned value = low; step && value <= high; value += step)
		*bits |= UINT64_C(1) << value;
	return step && low <= high;
}

static int parse_field(const struct field *field, const char *text, size_t len, uint64_t *ret,
		       struct mu_err *err)
{
	const char *at = text;

	if (!len)
		return mu_fail(err, MU_ESYNTAX,
			       "the %s is missing; an entry is minute, hour, day of month, month, day of "
			       "week and a command",
			       field->name);
	while (take_range(field, &at, ret)) {
		if (at == text + len)
			return 0;
		if (*at++ != ',')
			break;
	}
	return mu_fail(err, MU_ESYNTAX,
		       "invalid %s \"%.*s\"; use *, or values from %u to %u%s in lists (1,5), ascending "
		       "ranges (1-5) and steps (*/2)",
		       field->name, (int)(len < 40 ? len : 40), text, field->min, field->max,
		       field->words ? " or their names" : "");
}

static bool date_occurs(const struct mu_cron *cron)
{
	static const int days[] = {0, 31, 29, 31, 30, 31, 30, 31, 31, 30, 31, 30, 31};

	for (int month = 1; month <= 12; month++)
		if (has(cron->month, month) && (cron->day & ((UINT64_C(2) << days[month]) - 1)))
			return true;
	return cron->either_day;
}

static int parse_fields(const char *text, struct mu_cron *ret, const char **ret_end, struct mu_err *err)
{
	uint64_t bits[FIELDS] = {0};
	bool star[FIELDS];

	for (size_t i = 0; i < FIELDS; i++) {
		text += strspn(text, BLANKS);
		size_t len = strcspn(text, BLANKS);

		if (parse_field(&fields[i], text, len, &bits[i], err))
			return MU_ESYNTAX;
		star[i] = *text == '*';
		text += len;
	}
	struct mu_cron cron = {.minute = bits[0],
			       .hour = bits[1],
			       .day = bits[2],
			       .month = bits[3],
			       .weekday = bits[4] | has(bits[4], SUNDAY_TOO),
			       .either_day = !star[2] && !star[4],
			       .fixed_time = !star[0] && !star[1]};

	if (!date_occurs(&cron))
		return mu_fail(err, MU_ESYNTAX, "the entry would never run: that month has no such day");
	*ret = cron;
	*ret_end = text;
	return 0;
}

int mu_cron_parse(const char *text, struct mu_cron *ret, const char **ret_end, struct mu_err *err)
{
	size_t len = strcspn(text, BLANKS);
	const char *end;

	if (*text != '@')
		return parse_fields(text, ret, ret_end, err);
	for (size_t i = 0; i < sizeof shortcuts / sizeof *shortcuts; i++)
		if (strlen(shortcuts[i].name) == len && strncasecmp(text, shortcuts[i].name, len) == 0) {
			*ret_end = text + len;
			return parse_fields(shortcuts[i].fields, ret, &end, err);
		}
	return mu_fail(err, MU_ESYNTAX,
		       "unknown shortcut \"%.*s\"; use @hourly, @daily, @weekly, @monthly, @yearly or five "
		       "time fields",
		       (int)(len < 40 ? len : 40), text);
}

/* DAY counts from 1970-01-01, a Thursday. The arithmetic uses years that begin on March 1. */
static bool day_matches(const struct mu_cron *cron, int64_t day)
{
	int64_t in_cycle = (day + 719468) % DAYS_IN_CYCLE;
	int64_t year = (in_cycle - in_cycle / 1460 + in_cycle / 36524 - in_cycle / 146096) / 365;
	int64_t in_year = in_cycle - (365 * year + year / 4 - year / 100);
	int64_t since_march = (5 * in_year + 2) / 153;
	bool by_date = has(cron->day, in_year - (153 * since_march + 2) / 5 + 1);
	bool by_weekday = has(cron->weekday, (day + 4) % 7);

	return has(cron->month, (since_march + 2) % 12 + 1) &&
	       (cron->either_day ? by_date || by_weekday : by_date && by_weekday);
}

/* The first matching local time after LOCAL. mu_cron_parse has made sure that there is one. */
static int64_t next_local(const struct mu_cron *cron, int64_t local)
{
	int64_t at = (local > 0 ? local / MINUTE + 1 : 1) * MINUTE, last = at + (int64_t)DAYS_IN_CYCLE * DAY;

	for (;;) {
		assert(at <= last);
		if (!day_matches(cron, at / DAY))
			at += DAY - at % DAY;
		else if (!has(cron->hour, at % DAY / HOUR))
			at += HOUR - at % HOUR;
		else if (!has(cron->minute, at % HOUR / MINUTE))
			at += MINUTE;
		else
			return at;
	}
}

int32_t mu_zone_offset_sec(const Mu__TimeZone *zone, int64_t sec)
{
	int32_t offset = 0;

	for (size_t i = 0; zone && i < zone->n_span && (!i || zone->span[i]->from_sec <= sec); i++)
		offset = zone->span[i]->offset_sec;
	return offset;
}

/* Walks the spans in order. For a fixed time, REACHED is the latest local time that the clock has shown: a run
 * belongs to the first moment at which the clock reaches or passes its time, and so to exactly one. */
int64_t mu_cron_next(const struct mu_cron *cron, const Mu__TimeZone *zone, int64_t after_sec)
{
	int64_t reached = 0;

	for (size_t i = 0; zone && i < zone->n_span; i++) {
		int64_t offset = zone->span[i]->offset_sec, from = i ? zone->span[i]->from_sec : 0;
		bool last = i + 1 == zone->n_span;
		int64_t final = last ? after_sec : zone->span[i + 1]->from_sec - 1;

		if (from <= after_sec) {
			int64_t shown = (final < after_sec ? final : after_sec) + offset;

			reached = cron->fixed_time && reached > shown ? reached : shown;
		} else if (!cron->fixed_time) {
			reached = from - 1 + offset;
		}
		if (!last && final <= after_sec)
			continue;
		int64_t run = next_local(cron, reached) - offset;

		if (last || run <= final)
			return run > from ? run : from;
		reached = reached > final + offset ? reached : final + offset;
	}
	return next_local(cron, after_sec);
}
