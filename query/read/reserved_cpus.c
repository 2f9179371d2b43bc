/* query/read/reserved_cpus.c: see reserved_cpus.h. */
#include "query/read/reserved_cpus.h"

#include <string.h>

#include "proto/base/bits.h"

static uint64_t count_cpus(const char *list)
{
	struct mu_bits bits = {0};
	uint64_t count = list && !mu_bits_parse(&bits, list, 65535) ? mu_bits_count(&bits) : 0;

	mu_bits_free(&bits);
	return count;
}

uint64_t reserved_cpu_count(const Mu__ReservationRow *v, const char *node)
{
	for (size_t i = 0; i < v->n_cores; i++)
		if (v->cores[i]->node && strcmp(v->cores[i]->node, node) == 0)
			return count_cpus(v->cores[i]->cpu_list);
	return 0;
}
