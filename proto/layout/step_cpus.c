/* proto/layout/step_cpus.c: see step_cpus.h. */
#include "proto/layout/step_cpus.h"

static uint32_t core_width(const Mu__AllocNode *node)
{
	return node->threads_per_core ? node->threads_per_core : 1;
}

static uint32_t core_threads(const Mu__AllocNode *node, uint32_t threads)
{
	return threads && threads < core_width(node) ? threads : core_width(node);
}

uint32_t mu_step_cpus_usable(const Mu__AllocNode *node, const struct mu_bits *cpus, uint32_t threads)
{
	uint32_t count = 0;

	for (uint32_t cpu = mu_bits_next(cpus, 0); cpu != UINT32_MAX; cpu = mu_bits_next(cpus, cpu + 1))
		count += cpu % core_width(node) < core_threads(node, threads);
	return count;
}

/* Finds up to WANTED cores from CPU FROM to END, and moves them to RET unless that is NULL. Returns how many. */
static uint32_t find_cores(uint32_t width, uint32_t from, uint32_t end, uint32_t wanted, struct mu_bits *free,
			   struct mu_bits *ret)
{
	uint32_t found = 0;

	for (uint32_t cpu = mu_bits_next(free, from); cpu < end && found < wanted; found++) {
		uint32_t next_core = (cpu / width + 1) * width;

		for (; ret && cpu < next_core; cpu = mu_bits_next(free, cpu + 1)) {
			mu_bits_clear(free, cpu);
			mu_bits_set(ret, cpu);
		}
		cpu = mu_bits_next(free, next_core);
	}
	return found;
}

/* Moves up to LEFT cores from FREE to RET. Returns how many are still missing. */
static uint32_t take_cores(const Mu__AllocNode *node, const struct mu_step_cpus_request *request,
			   uint32_t left, struct mu_bits *free, struct mu_bits *ret)
{
	uint32_t width = core_width(node), threads = core_threads(node, request->threads);
	uint32_t socket = request->fill_sockets ? 0 : node->cores_per_socket * width;
	uint32_t each = (request->cpus_per_task + threads - 1) / threads;

	for (uint32_t before = 0; socket && left && left != before;) {
		before = left;
		for (uint32_t from = 0; left && mu_bits_next(free, from) != UINT32_MAX; from += socket) {
			uint32_t wanted = each < left ? each : left;

			if (find_cores(width, from, from + socket, wanted, free, NULL) == wanted)
				left -= find_cores(width, from, from + socket, wanted, free, ret);
		}
	}
	return left - find_cores(width, 0, UINT32_MAX, left, free, ret);
}

/* Adds to RET those of FREE that are near the GPU of this INDEX. */
static void add_near_cpus(const Mu__AllocNode *node, uint32_t index, const struct mu_bits *free,
			  struct mu_bits *ret)
{
	struct mu_bits cores = {0};

	if (index < node->n_gpu_cores && node->gpu_core_cpus)
		mu_bits_parse(&cores, node->gpu_cores[index], UINT16_MAX);
	for (uint32_t cpu = mu_bits_next(free, 0); cores.words && cpu != UINT32_MAX;
	     cpu = mu_bits_next(free, cpu + 1))
		if (mu_bits_test(&cores, cpu / node->gpu_core_cpus))
			mu_bits_set(ret, cpu);
	mu_bits_free(&cores);
}

void mu_step_cpus_take(const Mu__AllocNode *node, const struct mu_step_cpus_request *request,
		       struct mu_bits *free, struct mu_bits *ret)
{
	uint32_t threads = core_threads(node, request->threads),
		 left = (request->cpus + threads - 1) / threads;
	struct mu_bits near = {0};

	for (uint32_t i = 0; i < request->gpu_count; i++)
		add_near_cpus(node, request->gpu[i], free, &near);
	left = take_cores(node, request, left > request->cores ? left : request->cores, &near, ret);
	mu_bits_free(&near);
	mu_bits_andnot(free, ret);
	take_cores(node, request, left, free, ret);
}
