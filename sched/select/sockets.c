/* sched/select/sockets.c: see sockets.h. */
#include "sched/select/sockets.h"

#include "proto/base/min_max.h"
#include "sched/needs/gpus.h"

bool sch__has_sockets(const struct sch_node *n)
{
	uint32_t sockets = n->row->sockets, cores = n->row->cores_per_socket;
	return sockets > 1 && sockets <= SCH_SOCKETS_MAX && cores > 1 &&
	       (uint64_t)sockets * cores * n->tpc == n->row->cpus;
}

static bool matches(const struct sch_ask *ask, const Mu__GresHave *have)
{
	return sch__same(have->name, sch__text(ask->name)) &&
	       (!ask->type || sch__same(have->type, ask->type->text));
}

/* The socket that has all cores near the unit; UINT32_MAX if there is no such socket. */
static uint32_t socket_of(const struct sch_node *n, const Mu__GresHave *have, uint32_t unit, uint32_t width)
{
	struct mu_bits near = {0};
	sch__near_cpus(n, sch__unit_cores(have, unit), &near);
	// NOLINTNEXTLINE(clang-analyzer-core.UndefinedBinaryOperatorResult): sch__has_sockets implies width > 0.
	uint32_t first = mu_bits_next(&near, 0), socket = first / width;
	if (first == UINT32_MAX || mu_bits_next(&near, (socket + 1) * width) != UINT32_MAX)
		socket = UINT32_MAX;
	mu_bits_free(&near);
	return socket;
}

static void count_cpus(const struct sch_node *n, const struct sch_room *r, struct sch_sockets *s)
{
	bool known = mu_bits_count(&r->cpu) == r->cpus;
	uint32_t left = n->cpu_end > r->cpus ? n->cpu_end - r->cpus : 0;
	for (uint32_t cpu = 0, seen = 0; cpu < n->row->cpus; cpu++) {
		if (mu_bits_test(&n->spec, cpu) && (known || n->row->spreads_core_spec))
			continue;
		s->cpus[cpu / s->width] += known ? !mu_bits_test(&r->cpu, cpu) : seen < left;
		seen++;
	}
}

/* Returns the free GPUs of the node, and counts those of each socket in RET if S turns out to be located. */
static uint64_t count_gpus(const struct sch_node *n, const struct sch_room *r, const struct sch_ask *ask,
			   struct sch_sockets *s, uint32_t *ret)
{
	uint64_t all = 0;
	s->located = true;
	for (size_t g = 0; g < n->row->n_gres; g++) {
		const Mu__GresHave *have = n->row->gres[g];
		if (!matches(ask, have))
			continue;
		all += have->count > r->gres[g].count ? have->count - r->gres[g].count : 0;
		if (have->count > SCH_CPUS_PER_NODE || mu_bits_count(&r->gres[g].used) != r->gres[g].count)
			s->located = false;
		for (uint32_t unit = 0; s->located && unit < have->count; unit++) {
			uint32_t socket = socket_of(n, have, unit, s->width);
			s->located = socket != UINT32_MAX;
			if (s->located)
				ret[socket] += !mu_bits_test(&r->gres[g].used, unit);
		}
	}
	return all;
}

void sch__sockets_free(const struct sch_node *n, const struct sch_room *r, const struct sch_ask *ask,
		       uint32_t gpus, struct sch_sockets *ret)
{
	uint32_t on_socket[SCH_SOCKETS_MAX] = {0};
	*ret = (struct sch_sockets){.count = n->row->sockets, .width = n->row->cpus / n->row->sockets};
	count_cpus(n, r, ret);
	uint64_t all = ask ? count_gpus(n, r, ask, ret, on_socket) : 0;
	for (uint32_t socket = 0; socket < ret->count; socket++) {
		if (ret->located && on_socket[socket] < gpus)
			continue;
		uint32_t at = ret->usable++;
		for (; at > 0 && ret->cpus[ret->order[at - 1]] < ret->cpus[socket]; at--)
			ret->order[at] = ret->order[at - 1];
		ret->order[at] = socket;
	}
	if (gpus && all / gpus < ret->usable)
		ret->usable = (uint32_t)(all / gpus);
}

uint32_t sch__sockets_cpus(const struct sch_sockets *s, uint32_t least, uint32_t most)
{
	uint32_t cpus = 0;
	if (s->usable < least)
		return 0;
	for (uint32_t i = 0; i < s->usable && i < most && (i < least || cpus == i * s->width); i++)
		cpus += s->cpus[s->order[i]];
	return cpus;
}

void sch__sockets_gpus(const struct sch_sockets *s, const struct sch_node *n, const struct sch_room *r,
		       const struct sch_ask *ask, uint32_t gpus, uint32_t count, struct mu_bits *ret)
{
	uint32_t wanted[SCH_SOCKETS_MAX] = {0};
	for (uint32_t i = 0; i < count && i < s->usable; i++)
		wanted[s->order[i]] = gpus;
	for (size_t g = 0; g < n->row->n_gres; g++) {
		const Mu__GresHave *have = n->row->gres[g];
		for (uint32_t unit = 0; matches(ask, have) && unit < have->count; unit++) {
			uint32_t socket = socket_of(n, have, unit, s->width);
			if (mu_bits_test(&r->gres[g].used, unit) || !wanted[socket])
				continue;
			wanted[socket]--;
			mu_bits_set(ret, have->first_index + unit);
		}
	}
}

uint32_t sch__sockets_for_gpus(const struct sch_node *n, uint64_t count)
{
	uint32_t on_socket[SCH_SOCKETS_MAX] = {0}, used = 0;
	if (!count || !sch__has_sockets(n))
		return 0;
	for (size_t g = 0; g < n->row->n_gres; g++) {
		const Mu__GresHave *have = n->row->gres[g];
		for (uint32_t unit = 0; sch__same(have->name, "gpu") && unit < have->count; unit++) {
			uint32_t socket = socket_of(n, have, unit, n->row->cpus / n->row->sockets);
			if (socket == UINT32_MAX || have->count > SCH_CPUS_PER_NODE)
				return 0;
			on_socket[socket]++;
		}
	}
	for (; count; used++) {
		uint32_t fullest = 0;
		for (uint32_t socket = 1; socket < n->row->sockets; socket++)
			if (on_socket[socket] > on_socket[fullest])
				fullest = socket;
		if (!on_socket[fullest])
			break;
		count -= MU_MIN(count, on_socket[fullest]);
		on_socket[fullest] = 0;
	}
	return used;
}

void sch__take_far_devices(const struct sch_node *n, const struct mu_bits *cpus, struct sch_room *r)
{
	for (size_t g = 0; g < n->row->n_gres; g++) {
		const Mu__GresHave *have = n->row->gres[g];
		struct sch_gres_room *entry = &r->gres[g];
		if (have->count > SCH_CPUS_PER_NODE || mu_bits_count(&entry->used) != entry->count)
			continue;
		for (uint32_t unit = 0; unit < have->count; unit++) {
			MU_CLEANUP(mu_bits_free) struct mu_bits near = {0};
			sch__near_cpus(n, sch__unit_cores(have, unit), &near);
			bool is_far =
			    mu_bits_next(&near, 0) != UINT32_MAX && !mu_bits_intersects(&near, cpus);
			if (!is_far || mu_bits_test(&entry->used, unit))
				continue;
			mu_bits_set(&entry->used, unit);
			entry->count++;
		}
	}
}
