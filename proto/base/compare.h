/* proto/base/compare.h: comparisons of plain values. */
#ifndef PROTO_BASE_COMPARE_H
#define PROTO_BASE_COMPARE_H

#include <stdbool.h>
#include <stdint.h>
#include <string.h>

/* NULL is the same as the empty string. */
static inline bool mu_same_text(const char *a, const char *b)
{
	return strcmp(a ? a : "", b ? b : "") == 0;
}

static inline bool mu_starts_with(const char *text, const char *prefix)
{
	return strncmp(text, prefix, strlen(prefix)) == 0;
}

/* False if NAME is NULL. */
static inline bool mu_is_among(char *const *names, size_t count, const char *name)
{
	for (size_t i = 0; name && i < count; i++)
		if (strcmp(names[i], name) == 0)
			return true;
	return false;
}

/* The rest are for qsort and bsearch, in ascending order. This one is for an array of pointers to strings. */
static inline int mu_compare_texts(const void *a, const void *b)
{
	return strcmp(*(char *const *)a, *(char *const *)b);
}

static inline int mu_compare_u32(const void *a, const void *b)
{
	uint32_t x = *(const uint32_t *)a, y = *(const uint32_t *)b;

	return (x > y) - (x < y);
}

static inline int mu_compare_i64(const void *a, const void *b)
{
	int64_t x = *(const int64_t *)a, y = *(const int64_t *)b;

	return (x > y) - (x < y);
}

static inline int mu_compare_doubles(const void *a, const void *b)
{
	double x = *(const double *)a, y = *(const double *)b;

	return (x > y) - (x < y);
}

#endif
