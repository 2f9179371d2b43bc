/* query/read/reserved_cpus.c: see reserved_cpus.h. */
#include "query/read/reserved_cpus.h"

#include <string.h>

#include "proto/base/bits.h"

static uint64_t count_list(const char *list)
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
			return count_list(v->cores[i]->cpu_list);
	return 0;
}

uint64_t reserved_device_share(const Mu__ReservationRow *v, const char *node)
{
	for (size_t i = 0; i < v->n_cores; i++)
		if (v->cores[i]->node && strcmp(v->cores[i]->node, node) == 0)
			return count_list(v->cores[i]->gpu_list);
	if (!v->gres)
		return 0;
	return v->node_cnt ? (v->gres->count - 1) / v->node_cnt + 1 : v->gres->count;
}
