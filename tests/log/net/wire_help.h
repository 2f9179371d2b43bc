/* tests/log/net/wire_help.h: what the tests of wire, auth and stream share. */
#ifndef TESTS_LOG_WIRE_HELP_H
#define TESTS_LOG_WIRE_HELP_H

#include <arpa/inet.h>
#include <netinet/in.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "proto/base/buf.h"
#include "tests/check.h"
#include "tests/free_port.h"
#include "tests/size.h"

static inline struct mu_view view(const char *text)
{
	return (struct mu_view){(const uint8_t *)text, strlen(text)};
}

/* FAST, CI or FULL by MUSTER_TEST_SIZE. */
static inline unsigned sized(unsigned fast, unsigned ci, unsigned full)
{
	const char *size = getenv("MUSTER_TEST_SIZE");
	if (size && strcmp(size, "full") == 0)
		return full;
	return size && strcmp(size, "ci") == 0 ? ci : fast;
}

static inline unsigned seed_of_run(void)
{
	const char *text = getenv("MUSTER_TEST_SEED");
	return text ? (unsigned)strtoul(text, NULL, 10) : 1;
}

#endif
