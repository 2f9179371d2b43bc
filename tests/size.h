/* tests/size.h: how much of a test is done. tests/run puts a column of tests/sizes into the environment. */
#ifndef TESTS_SIZE_H
#define TESTS_SIZE_H

#include <stdlib.h>

/* The count in the variable NAME; ALONE where the program was started by hand. */
static inline unsigned size_row(const char *name, unsigned alone)
{
	const char *text = getenv(name);
	return text ? (unsigned)strtoul(text, NULL, 10) : alone;
}

/* The first seed of a random test, which tests/seeded chooses. */
static inline unsigned first_seed(void)
{
	return size_row("SEED", 1);
}

#endif
