/* exec/hardware/gpu_numa.c: see gpu_numa.h. */
#include "exec/hardware/gpu_numa.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "proto/base/bits.h"

#define NODES_DIR "/sys/devices/system/node"
enum { NODE_MAX = 1023, TEXT_MAX = 4096 };

static bool read_nodes(const char *path, struct mu_bits *nodes)
{
	char text[TEXT_MAX];

	return exe_gpu_read(exe_gpu_root(), path, text, sizeof text) &&
	       mu_bits_parse(nodes, text, NODE_MAX) == 0;
}

/* A node with CPUs is the host's own memory, whatever the driver says. */
static bool has_own_node(const Mu__GpuCard *card)
{
	MU_CLEANUP(mu_bits_free) struct mu_bits with_cpus = {0};

	return card && card->has_numa_node && card->numa_node <= NODE_MAX &&
	       read_nodes(NODES_DIR "/has_cpu", &with_cpus) && !mu_bits_test(&with_cpus, card->numa_node);
}

const char *exe_gpu_numa_mems(const struct exe_inventory *inv, Mu__GresGot *const *got, size_t got_count,
			      struct mu_arena *arena)
{
	MU_CLEANUP(mu_bits_free) struct mu_bits allowed = {0}, own = {0}, others = {0};
	char text[TEXT_MAX];

	for (size_t i = 0; i < inv->unit_count; i++) {
		const struct exe_unit *u = &inv->unit[i];

		if (has_own_node(u->card))
			mu_bits_set(exe_unit_is_among(u, got, got_count) ? &own : &others,
				    u->card->numa_node);
	}
	mu_bits_andnot(&others, &own);
	if (!mu_bits_count(&others) || !read_nodes(NODES_DIR "/has_memory", &allowed))
		return NULL;
	mu_bits_andnot(&allowed, &others);
	return mu_bits_print(&allowed, text, sizeof text) ? mu_arena_strdup(arena, text) : NULL;
}

bool exe_gpu_numa_is_possible(void)
{
	MU_CLEANUP(mu_bits_free) struct mu_bits with_memory = {0}, with_cpus = {0};

	if (!read_nodes(NODES_DIR "/has_memory", &with_memory) ||
	    !read_nodes(NODES_DIR "/has_cpu", &with_cpus))
		return false;
	mu_bits_andnot(&with_memory, &with_cpus);
	return mu_bits_count(&with_memory) > 0;
}

uint64_t exe_gpu_numa_mib(const Mu__GpuReport *cards)
{
	MU_CLEANUP(mu_bits_free) struct mu_bits counted = {0};
	char path[64], text[TEXT_MAX];
	uint64_t kib = 0;

	for (size_t i = 0; i < cards->n_card; i++) {
		const Mu__GpuCard *card = cards->card[i];

		if (!has_own_node(card) || mu_bits_test(&counted, card->numa_node))
			continue;
		mu_bits_set(&counted, card->numa_node);
		snprintf(path, sizeof path, NODES_DIR "/node%u/meminfo", card->numa_node);
		const char *total =
		    exe_gpu_read(exe_gpu_root(), path, text, sizeof text) ? strstr(text, "MemTotal:") : NULL;

		kib += total ? strtoull(total + strlen("MemTotal:"), NULL, 10) : 0;
	}
	return kib >> 10;
}
