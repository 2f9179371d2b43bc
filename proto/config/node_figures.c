#include "proto/config/node_figures.h"

#include "proto/base/bits.h"
#include "proto/base/min_max.h"
#include "proto/config/line_keys.h"
#include "proto/value/states.h"

uint32_t mu_node_cpus(const Mu__NodeRow *n)
{
	if (n->conf && n->conf->cpus)
		return n->conf->cpus;
	return n->cpus ? n->cpus : 1;
}

uint64_t mu_node_memory_mib(const Mu__NodeRow *n)
{
	if (n->conf && n->conf->real_memory_mib)
		return n->conf->real_memory_mib;
	return n->real_memory_mib ? n->real_memory_mib : 1;
}

bool mu_node_cpu_is_specialized(const Mu__NodeRow *n, uint32_t cpus, uint32_t count, uint32_t cpu)
{
	if (!n->spreads_core_spec || !n->sockets || !n->cores_per_socket)
		return (uint64_t)cpu + count >= cpus;
	uint64_t cores = (uint64_t)n->sockets * n->cores_per_socket;
	uint64_t threads = MU_MAX(cpus / cores, 1), core = cpu / threads;
	uint64_t turn = core % n->cores_per_socket * n->sockets + core / n->cores_per_socket;

	return turn * threads + cpu % threads + count >= cpus;
}

uint32_t mu_node_specialized_cpus(const Mu__NodeRow *n, struct mu_buf *list)
{
	struct mu_bits bits MU_CLEANUP(mu_bits_free) = {0};
	uint32_t cpus = mu_node_cpus(n);
	uint32_t threads = n->threads_per_core ? n->threads_per_core : 1;
	uint32_t count = n->conf ? n->conf->core_spec_count * threads : 0;
	const char *text = mu_node_CPUSpecList(n->conf);

	if (!text || mu_bits_parse(&bits, text, UINT16_MAX)) {
		for (uint32_t b = 0; count && b < cpus; b++)
			if (mu_node_cpu_is_specialized(n, cpus, count, b))
				mu_bits_set(&bits, b);
	}
	/* One thread stands for its whole core. */
	for (uint32_t b = mu_bits_next(&bits, 0); b < cpus;
	     b = mu_bits_next(&bits, (b / threads + 1) * threads))
		for (uint32_t t = b / threads * threads; t < MU_MIN((b / threads + 1) * threads, cpus); t++)
			mu_bits_set(&bits, t);
	count = mu_bits_count(&bits);
	if (list && count) {
		size_t len = mu_bits_print(&bits, NULL, 0);

		mu_bits_print(&bits, (char *)mu_buf_grow(list, len), len + 1);
	}
	return count < cpus ? count : cpus;
}

uint32_t mu_node_busy_cpus(const Mu__NodeRow *n)
{
	if (n->flags & NODE_FLAG_COMPLETING && n->n_job == 1)
		return 0;
	if (n->alloc_cpus <= n->completing_cpus)
		return 0;
	return n->exclusive ? mu_node_cpus(n) : n->alloc_cpus - n->completing_cpus;
}

uint32_t mu_node_shown_base(const Mu__NodeRow *n)
{
	if (n->only_suspended)
		return NODE_MIXED;
	if (n->base_state != NODE_IDLE || !mu_node_busy_cpus(n))
		return n->base_state;
	return mu_node_busy_cpus(n) >= mu_node_cpus(n) ? NODE_ALLOCATED : NODE_MIXED;
}

/* A suspended job holds memory, but no CPUs. */
bool mu_node_has_only_suspended_jobs(const Mu__NodeRow *n)
{
	return n->base_state == NODE_IDLE && n->n_job && !n->alloc_cpus && !(n->flags & NODE_FLAG_COMPLETING);
}
