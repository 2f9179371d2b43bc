/* log/tools/sim/trace_values.c: see trace_values.h. */
#include "log/tools/sim/trace_values.h"

#include <math.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <time.h>

static const char DIGITS[] = "0123456789";
enum { NUMBER_BYTES = 40, LAST_YEAR = 2200 };

bool trace_is_missing(const char *text)
{
	static const char *const words[] = {"",	   "-",	  "NA",	  "N/A",  "#N/A",
					    "NaN", "NaT", "null", "None", "Unknown"};

	for (size_t i = 0; i < sizeof words / sizeof *words; i++)
		if (strcasecmp(text, words[i]) == 0)
			return true;
	return false;
}

/* Whether MARK could separate thousands in TEXT. */
static bool may_be_grouped(const char *text, char mark)
{
	size_t digits = strspn(text, DIGITS);
	const char *rest = text + digits;

	return digits >= 1 && digits <= 3 && *text != '0' && *rest == mark && strspn(rest + 1, DIGITS) == 3 &&
	       !rest[4];
}

bool trace_number(const char *text, char delimiter, int64_t *ret)
{
	char copy[NUMBER_BYTES], *end;
	size_t len = strspn(text, "0123456789.,eE+-");

	if (!len || text[len] || len >= sizeof copy)
		return false;
	if (may_be_grouped(text, ',') || (delimiter == ';' && may_be_grouped(text, '.')))
		return false;
	char *comma = strchr(memcpy(copy, text, len + 1), ',');

	if (comma)
		*comma = '.';
	double value = strtod(copy, &end);

	if (*end || fabs(value) >= 1e10)
		return false;
	*ret = (int64_t)ceil(value);
	return true;
}

/* Each of these moves *TEXT past what it has read, and leaves it where it was if it fails. */

static bool take_digits(const char **text, size_t most, int *ret)
{
	size_t count = strspn(*text, DIGITS);

	if (!count || count > most)
		return false;
	*ret = (int)strtol(*text, NULL, 10);
	*text += count;
	return true;
}

static bool take_one_of(const char **text, const char *characters)
{
	if (!**text || !strchr(characters, **text))
		return false;
	++*text;
	return true;
}

static bool take_sexagesimal(const char **text, int *ret)
{
	const char *at = *text;

	if (!take_one_of(&at, ":") || !take_digits(&at, 2, ret) || *ret > 59)
		return false;
	*text = at;
	return true;
}

static void skip_fraction(const char **text)
{
	if (take_one_of(text, ".,"))
		*text += strspn(*text, DIGITS);
}

bool trace_duration(const char *text, char delimiter, int64_t *ret_sec)
{
	int days = 0, hours, minutes, seconds;

	if (!strchr(text, ':'))
		return trace_number(text, delimiter, ret_sec);
	if (strchr(text, '-') && !(take_digits(&text, 4, &days) && take_one_of(&text, "-")))
		return false;
	if (!take_digits(&text, 5, &hours) || !take_sexagesimal(&text, &minutes) ||
	    !take_sexagesimal(&text, &seconds))
		return false;
	skip_fraction(&text);
	if (*text)
		return false;
	*ret_sec = (((int64_t)days * 24 + hours) * 60 + minutes) * 60 + seconds;
	return true;
}

/* All of TEXT is a zone, or it is empty. */
static bool read_zone(const char *text, long *ret_offset_sec)
{
	struct tm tm = {0};

	text += strspn(text, " ");
	if (*text && strcasecmp(text, "UTC") != 0 && strcasecmp(text, "z") != 0)
		text = strptime(text, "%z", &tm);
	else
		text = "";
	*ret_offset_sec = tm.tm_gmtoff;
	return text && !*text;
}

static bool read_date(const char *text, int64_t *ret_sec)
{
	struct tm tm = {0};
	long offset_sec = 0;
	int year, month, day;

	if (!take_digits(&text, 4, &year) || !take_one_of(&text, "-/.") || !take_digits(&text, 2, &month) ||
	    !take_one_of(&text, "-/.") || !take_digits(&text, 2, &day))
		return false;
	if (take_one_of(&text, "Tt ")) {
		if (!take_digits(&text, 2, &tm.tm_hour) || !take_sexagesimal(&text, &tm.tm_min))
			return false;
		if (take_sexagesimal(&text, &tm.tm_sec))
			skip_fraction(&text);
	}
	if (!read_zone(text, &offset_sec) || year < 1970 || year > LAST_YEAR)
		return false;
	tm.tm_year = year - 1900;
	tm.tm_mon = month - 1;
	tm.tm_mday = day;
	*ret_sec = timegm(&tm) - offset_sec;
	return *ret_sec >= 0 && tm.tm_mday == day && tm.tm_mon == month - 1;
}

bool trace_time(const char *text, char delimiter, struct trace_time *ret)
{
	ret->is_date = read_date(text, &ret->sec);
	return ret->is_date || (trace_number(text, delimiter, &ret->sec) && ret->sec >= 0);
}
