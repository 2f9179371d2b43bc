/* log/filter/value.h: the value of a field, as a script sees it. */
#ifndef LOG_FILTER_VALUE_H
#define LOG_FILTER_VALUE_H

#include <stdbool.h>
#include <stdint.h>
#include <string.h>

/* Slurm's marks for "not set" and "unlimited". Lua 5.1 has only doubles, which round the 64-bit ones. */
#define NO_VAL16 65534.0
#define NO_VAL 4294967294.0
#define NO_VAL64 18446744073709551616.0
#define INFINITE 4294967295.0
#define MEM_PER_CPU 9223372036854775808.0
#define NICE_OFFSET 2147483648.0

/* TEXT is borrowed, and followed by a NUL byte. */
struct value {
	enum { VALUE_NIL, VALUE_BOOLEAN, VALUE_NUMBER, VALUE_TEXT } type;
	double number;
	const char *text;
	size_t len;
};

static inline struct value value_number(double number)
{
	return (struct value){.type = VALUE_NUMBER, .number = number};
}

static inline struct value value_boolean(bool yes)
{
	return (struct value){.type = VALUE_BOOLEAN, .number = yes};
}

/* NULL gives nil. */
static inline struct value value_text(const char *text)
{
	return text ? (struct value){.type = VALUE_TEXT, .text = text, .len = strlen(text)}
		    : (struct value){0};
}

static inline struct value value_optional(bool present, double number)
{
	return present ? value_number(number) : (struct value){0};
}

/* A time limit in whole minutes. */
static inline struct value value_minutes(int64_t sec)
{
	int64_t minutes = sec / 60 + (sec % 60 > 0);

	return value_number(sec < 0 ? INFINITE : (double)minutes);
}

/* A time in seconds since 1970. */
static inline struct value value_date(int64_t usec)
{
	int64_t sec = usec / 1000000;

	return value_number((double)sec);
}

#endif
