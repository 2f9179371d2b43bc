/* sched/apply/resv_part.c: see resv_part.h. */
#include "sched/apply/resv_part.h"

#include <inttypes.h>

#include "proto/base/min_max.h"
#include "proto/value/gpu_drain.h"
#include "sched/gres/gpu_index.h"
#include "sched/needs/gpus.h"
#include "sched/select/place.h"

static uint64_t even_share(uint64_t amount, uint32_t nodes)
{
	return nodes && amount ? (amount - 1) / nodes + 1 : amount;
}

/* Adds up to WANTED free GPUs to GOT, and the CPUs that are near them to NEAR. */
static void take_gpus(const Mu__GresAsk *ask, const struct sch_node *n, const struct mu_bits *taken,
		      uint64_t wanted, struct mu_bits *got, struct mu_bits *near)
{
	for (uint32_t gpu = 0; gpu < n->gpus && gpu < SCH_CPUS_PER_NODE && wanted; gpu++) {
		uint32_t entry = sch__gpu_entry(n, gpu);

		if (entry == UINT32_MAX || mu_bits_test(taken, gpu) || mu_gpu_drain_of(n->row, gpu))
			continue;
		const Mu__GresHave *have = n->row->gres[entry];

		if (ask->type && *ask->type && !sch__same(ask->type, have->type))
			continue;
		mu_bits_set(got, gpu);
		sch__near_cpus(n, sch__unit_cores(have, gpu - have->first_index), near);
		wanted--;
	}
}

/* Adds free cores to GOT, only of AMONG unless that is NULL. Returns what is still missing of WANTED. */
static uint32_t take_cores(const Mu__ReservationRow *want, const struct sch_node *n,
			   const struct mu_bits *taken, const struct mu_bits *among, uint32_t wanted,
			   struct mu_bits *got)
{
	uint32_t threads = sch__tpc(n), worth = want->counts_cpus ? threads : 1;

	for (uint32_t cpu = 0; cpu + threads <= n->row->cpus && wanted; cpu += threads) {
		bool is_free = !mu_bits_test(got, cpu) && mu_bits_next(taken, cpu) >= cpu + threads;

		if (n->row->spreads_core_spec && mu_bits_test(&n->spec, cpu))
			continue;
		if (!is_free || (among && !mu_bits_test(among, cpu)))
			continue;
		for (uint32_t t = 0; t < threads; t++)
			mu_bits_set(got, cpu + t);
		wanted -= MU_MIN(worth, wanted);
	}
	return wanted;
}

/* Adds a core of each socket that has a free one, and none in GOT yet. */
static void take_core_per_socket(const Mu__ReservationRow *want, const struct sch_node *n,
				 const struct mu_bits *taken, struct mu_bits *got)
{
	uint32_t width = sch__socket_cpus(n);

	for (uint32_t first = 0; first < n->row->cpus; first += width) {
		MU_CLEANUP(mu_bits_free) struct mu_bits socket = {0};

		for (uint32_t cpu = first; cpu < first + width; cpu++)
			mu_bits_set(&socket, cpu);
		if (!mu_bits_intersects(&socket, got))
			(void)take_cores(want, n, taken, &socket, 1, got);
	}
}

Mu__ResvCores *sch__resv_choose_part(const Mu__ReservationRow *want, const struct sch_node *n,
				     const struct sch_resv_units *taken, uint32_t nodes_left,
				     struct sch_resv_amount *left, struct mu_arena *arena)
{
	MU_CLEANUP(sch__resv_units_free) struct sch_resv_units got = {0};
	MU_CLEANUP(mu_bits_free) struct mu_bits near = {0};
	uint64_t wanted_gpus = even_share(left->gpus, nodes_left);

	take_gpus(want->gres, n, &taken->gpu, wanted_gpus, &got.gpu, &near);
	uint32_t gpus = mu_bits_count(&got.gpu);
	uint32_t wanted_cores = (uint32_t)even_share(left->cores, nodes_left);

	if (left->gpus && !nodes_left) {
		if (!gpus)
			return NULL;
		/* The cores follow the GPUs, which are of no use without them. */
		wanted_cores = (uint32_t)MU_MAX((uint64_t)left->cores * gpus / left->gpus, 1);
	}
	uint32_t missing = take_cores(want, n, &taken->cpu, &near, wanted_cores, &got.cpu);

	missing = take_cores(want, n, &taken->cpu, NULL, missing, &got.cpu);
	/* GPUs need their cores. Under NodeCnt, another node may also be able to give the whole share. */
	bool is_too_small = want->gres && (missing || (want->node_cnt && gpus < wanted_gpus));

	if (missing == wanted_cores || is_too_small)
		return NULL;
	if (want->core_per_socket)
		take_core_per_socket(want, n, &taken->cpu, &got.cpu);
	Mu__ResvCores *part = mu_arena_alloc(arena, sizeof(*part));

	mu__resv_cores__init(part);
	part->node = n->row->name;
	part->cpu_list = sch__index_list(&got.cpu, arena);
	if (gpus)
		part->gpu_list = sch__index_list(&got.gpu, arena);
	left->cores -= wanted_cores - missing;
	left->gpus -= gpus;
	return part;
}

int sch__refuse_missing_gpus(const Mu__GresAsk *ask, uint64_t existing, uint64_t missing, struct mu_err *err)
{
	const char *type = ask->type ? ask->type : "";

	if (existing < ask->count)
		return mu_fail(err, MU_ENODECONFIG,
			       "%s: gres/gpu%s%.64s=%" PRIu64 " is more than the %" PRIu64
			       " of these nodes; see muster gpus",
			       mu_strerror(MU_ENODECONFIG), *type ? ":" : "", type, ask->count, existing);
	return mu_fail(err, MU_ENODEBUSY,
		       "%s: %" PRIu64
		       " of the GPUs are in use or would get no CPUs; choose another time or other amounts",
		       mu_strerror(MU_ENODEBUSY), missing);
}

int sch__refuse_unknown_gres(const Mu__GresAsk *ask, struct mu_err *err)
{
	const char *name = ask->name ? ask->name : "";
	const char *type = ask->type ? ask->type : "";

	return mu_fail(err, MU_EINVAL,
		       "Invalid Trackable RESource (TRES) specification: "
		       "no node has gres/%.64s%s%.64s; see sinfo -o %%G",
		       name, *type ? ":" : "", type);
}
