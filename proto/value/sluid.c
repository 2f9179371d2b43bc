/* proto/value/sluid.c: see sluid.h. */
#include "proto/value/sluid.h"

#include <stddef.h>

struct mu_sluid mu_sluid(uint32_t job, uint32_t run)
{
	struct mu_sluid sluid = {"s"};
	uint64_t number = (uint64_t)run << 32 | job;

	for (size_t i = sizeof sluid.text - 2; i > 0; i--) {
		sluid.text[i] = MU_SLUID_DIGITS[number % 32];
		number /= 32;
	}
	return sluid;
}
