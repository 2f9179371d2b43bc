/* cli/drmaa/date.c: see date.h. */
#include "cli/drmaa/date.h"

#include <stdlib.h>
#include <string.h>
#include <time.h>

enum { FIELDS_MAX = 3, DIGITS_MAX = 9, TRIES = 9 /* February 29 can be eight years away */ };

/* Numbers with one kind of separator, such as 2030/12/31. */
struct fields {
	int value[FIELDS_MAX];
	int count;
};

struct date {
	struct fields day, time, offset;
	int offset_sign; /* 0: the local time zone */
};

/* Advances *TEXT behind the fields and any blanks. The count is 0 if there are no valid ones. */
static struct fields read_fields(const char **text, char separator)
{
	struct fields fields = {0};
	const char *p = *text + strspn(*text, " ");

	for (;; p++) {
		size_t digits = strspn(p, "0123456789");

		if (!digits || digits > DIGITS_MAX || fields.count == FIELDS_MAX)
			return (struct fields){0};
		fields.value[fields.count++] = (int)strtol(p, NULL, 10);
		p += digits;
		if (*p != separator)
			break;
	}
	*text = p + strspn(p, " ");
	return fields;
}

static bool is_clock_time(const struct fields *time)
{
	return time->count >= 2 && time->value[0] <= 23 && time->value[1] <= 59 && time->value[2] <= 61;
}

static bool read_date(const char *text, struct date *date)
{
	const char *rest = text;

	date->day = read_fields(&rest, '/');
	if (*rest == ':') { /* That was the hour. */
		date->day.count = 0;
		rest = text;
	}
	date->time = read_fields(&rest, ':');
	if (*rest == '+' || *rest == '-') {
		date->offset_sign = *rest == '+' ? 1 : -1;
		rest++;
		date->offset = read_fields(&rest, ':');
		if (date->offset.count != 2 || !is_clock_time(&date->offset))
			return false;
	}
	return !*rest && is_clock_time(&date->time);
}

/* The day that DATE names, with what it leaves out taken from BASE and advanced by AHEAD. False if the calendar has
 * no such day. */
static bool find_day(const struct date *date, const struct tm *base, int ahead, struct tm *ret)
{
	const int *value = date->day.value;
	int count = date->day.count;
	struct tm day = {.tm_year = base->tm_year, .tm_mon = base->tm_mon, .tm_mday = base->tm_mday + ahead};

	if (count >= 1)
		day.tm_mday = value[count - 1];
	if (count == 1)
		day.tm_mon += ahead;
	if (count >= 2)
		day.tm_mon = value[count - 2] - 1;
	if (count == 2)
		day.tm_year += ahead;
	if (count == 3)
		day.tm_year = value[0] < 100 ? base->tm_year / 100 * 100 + value[0] : value[0] - 1900;
	*ret = day;
	if (timegm(ret) < 0 || ret->tm_year + 1900 > 9999)
		return false;
	return (count < 1 || ret->tm_mday == day.tm_mday) && (count < 2 || ret->tm_mon == day.tm_mon);
}

bool dr_date_parse(const char *text, int64_t base_sec, int64_t *ret_sec)
{
	struct date date = {0};
	struct tm base, tm;

	if (!read_date(text, &date))
		return false;
	int offset_sec = date.offset_sign * (date.offset.value[0] * 3600 + date.offset.value[1] * 60);
	time_t shifted = (time_t)(base_sec + offset_sec);

	if (!(date.offset_sign ? gmtime_r(&shifted, &base) : localtime_r(&shifted, &base)))
		return false;
	for (int ahead = 0; ahead < TRIES; ahead++) {
		if (!find_day(&date, &base, ahead, &tm))
			continue;
		tm.tm_hour = date.time.value[0];
		tm.tm_min = date.time.value[1];
		tm.tm_sec = date.time.value[2];
		tm.tm_isdst = -1;
		int64_t sec = date.offset_sign ? timegm(&tm) - offset_sec : mktime(&tm);

		if (sec >= base_sec || (date.day.count == 3 && sec > 0)) {
			*ret_sec = sec;
			return true;
		}
	}
	return false;
}

bool dr_duration_parse(const char *text, int64_t *ret_sec)
{
	struct fields fields = read_fields(&text, ':');
	int64_t sec = 0;

	if (!fields.count || *text)
		return false;
	for (int i = 0; i < fields.count; i++)
		sec = sec * 60 + fields.value[i];
	*ret_sec = sec;
	return true;
}

bool dr_duration_has_two_parts(const char *text)
{
	struct fields fields = read_fields(&text, ':');

	return fields.count == 2 && !*text;
}
