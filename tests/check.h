/* tests/check.h: the assertion of test programs that have their own main(). */
#ifndef TESTS_CHECK_H
#define TESTS_CHECK_H

#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>

/* A random test sets this, so that a failure names its seed. */
static uint64_t seed_now;

static inline _Noreturn void check_fail(const char *file, int line, const char *condition)
{
	if (seed_now)
		fprintf(stderr, "seed %llu: ", (unsigned long long)seed_now);
	fprintf(stderr, "%s:%d: %s does not hold\n", file, line, condition);
	exit(1);
}

#define CHECK(condition) ((condition) ? (void)0 : check_fail(__FILE__, __LINE__, #condition))

#endif
