/* sched/gres/gpu_shares.c: see gpu_shares.h. */
#include "sched/gres/gpu_shares.h"

#include <stdlib.h>

#include "proto/base/map_walk.h"
#include "proto/config/conf_shares.h"

enum sch_share_kind sch__share_kind(const char *name)
{
	return sch__same(name, "shard") ? SCH_SHARE_SHARD
	       : sch__same(name, "mps") ? SCH_SHARE_MPS
					: SCH_SHARE_NONE;
}

bool sch__has_shared_gpus(const struct sch_state *st)
{
	struct mu_map_walk walk;
	uint64_t key = 0;

	mu_map_walk_from_u64(&walk, &st->classes, 0);
	for (const struct sch_class *class; (class = mu_map_walk_next_u64(&walk, &key));)
		if (class->sample->sharing)
			return true;
	return false;
}

/* ---- the layout ---- */

static bool is_shared_entry(const Mu__NodeRow *row, size_t entry)
{
	return sch__share_kind(row->gres[entry]->name) != SCH_SHARE_NONE &&
	       row->gres[entry]->count <= SCH_CPUS_PER_NODE;
}

static void assign(struct sch_sharing *s, enum sch_share_kind kind, uint32_t gpu, size_t entry,
		   uint32_t count)
{
	if (!count)
		return;
	s->gpu[gpu].share_entry[kind] = (uint8_t)entry;
	s->gpu[gpu].total[kind] = count;
	s->entries |= UINT64_C(1) << entry;
}

/* Applies the counts that the entry lists. False if it lists none, or they do not match the node. */
static bool assign_listed(struct sch_sharing *s, const Mu__NodeRow *row, size_t entry)
{
	const Mu__GresHave *have = row->gres[entry];
	enum sch_share_kind kind = sch__share_kind(have->name);
	uint64_t sum = 0;
	if (have->n_gpu_shares != s->gpu_count)
		return false;
	for (uint32_t g = 0; g < s->gpu_count; g++) {
		if (have->gpu_shares[g] && s->gpu[g].total[kind])
			return false;
		sum += have->gpu_shares[g];
	}
	for (uint32_t g = 0; sum == have->count && g < s->gpu_count; g++)
		assign(s, kind, g, entry, have->gpu_shares[g]);
	return sum == have->count;
}

/* Lists the GPUs without shares of KIND, of TYPE unless that is NULL. */
static uint32_t unassigned(const struct sch_sharing *s, const Mu__NodeRow *row, enum sch_share_kind kind,
			   const char *type, uint32_t *ret)
{
	uint32_t count = 0;
	for (uint32_t g = 0; g < s->gpu_count; g++)
		if (!s->gpu[g].total[kind] && (!type || sch__same(type, row->gres[s->gpu[g].entry]->type)))
			ret[count++] = g;
	return count;
}

/* For an entry from an older configuration or agent. Entries of one name and type divide the GPUs. */
static void assign_evenly(struct sch_sharing *s, const Mu__NodeRow *row, size_t entry)
{
	const Mu__GresHave *have = row->gres[entry];
	enum sch_share_kind kind = sch__share_kind(have->name);
	uint32_t gpu[SCH_SHARED_GPUS_MAX], alike = 1, left = (uint32_t)have->count;
	uint32_t count = unassigned(s, row, kind, have->type, gpu);
	if (!count)
		count = unassigned(s, row, kind, NULL, gpu);
	for (size_t k = entry + 1; k < row->n_gres; k++)
		alike +=
		    sch__same(row->gres[k]->name, have->name) && sch__same(row->gres[k]->type, have->type);
	count = (count + alike - 1) / alike;
	for (uint32_t i = 0; i < count; i++)
		assign(s, kind, gpu[i], entry, mu_shares_take_even(&left, count - i));
}

struct sch_sharing *sch__sharing_new(const Mu__NodeRow *row)
{
	uint64_t gpus = 0;
	bool shares = false;
	for (size_t e = 0; e < row->n_gres; e++) {
		gpus += sch__same(row->gres[e]->name, "gpu") ? row->gres[e]->count : 0;
		shares = shares || is_shared_entry(row, e);
	}
	if (!shares || !gpus || gpus > SCH_SHARED_GPUS_MAX || row->n_gres > SCH_GRES_PER_NODE)
		return NULL;
	struct sch_sharing *s = calloc(1, sizeof(*s) + gpus * sizeof(s->gpu[0]));
	if (!s)
		abort();
	for (size_t e = 0; e < row->n_gres; e++)
		for (uint32_t u = 0; sch__same(row->gres[e]->name, "gpu") && u < row->gres[e]->count; u++)
			s->gpu[s->gpu_count++] =
			    (struct sch_shared_gpu){.entry = (uint8_t)e, .unit = (uint8_t)u};
	for (size_t e = 0; e < row->n_gres; e++) {
		const Mu__GresHave *have = row->gres[e];
		if (!is_shared_entry(row, e))
			continue;
		enum sch_share_kind kind = sch__share_kind(have->name);
		s->offered[kind] = true;
		s->one_gpu[kind] = have->has_all_sharing ? !have->all_sharing : kind == SCH_SHARE_MPS;
		if (!assign_listed(s, row, e))
			assign_evenly(s, row, e);
	}
	return s;
}

bool sch__is_gpu_share(const struct sch_node *n, uint32_t entry)
{
	return n->sharing && entry < SCH_GRES_PER_NODE && (n->sharing->entries >> entry & 1);
}

/* ---- loads ---- */

uint32_t sch__shares_free(const struct sch_node *n, const struct sch_gpu_load *load, enum sch_share_kind kind,
			  uint32_t gpu)
{
	const struct sch_sharing *s = n->sharing;
	uint32_t total = s->gpu[gpu].total[kind];
	if (!load)
		return total;
	if (load[gpu].whole || load[gpu].shares[kind == SCH_SHARE_MPS ? SCH_SHARE_SHARD : SCH_SHARE_MPS])
		return 0;
	for (uint32_t other = 0; s->one_gpu[kind] && other < s->gpu_count; other++)
		if (other != gpu && load[other].shares[kind])
			return 0;
	return total > load[gpu].shares[kind] ? total - load[gpu].shares[kind] : 0;
}

bool sch__load_fits(const struct sch_node *n, const struct sch_gpu_load *load, const struct sch_got *got)
{
	const char *name = n->row->gres[got->entry]->name;
	enum sch_share_kind kind = sch__share_kind(name);
	uint64_t sum = 0;
	if (got->share_count && !sch__is_gpu_share(n, got->entry))
		return false;
	for (uint32_t g = 0; n->sharing && sch__same(name, "gpu") && g < n->sharing->gpu_count; g++)
		if (mu_bits_test(&got->index, g) &&
		    (load[g].shares[SCH_SHARE_SHARD] || load[g].shares[SCH_SHARE_MPS]))
			return false;
	for (uint32_t i = 0; i < got->share_count; i++) {
		const struct sch_gpu_share *s = &got->share[i];
		if (s->gpu >= n->sharing->gpu_count || (i && s->gpu <= s[-1].gpu) ||
		    n->sharing->gpu[s->gpu].share_entry[kind] != got->entry ||
		    s->count > sch__shares_free(n, load, kind, s->gpu))
			return false;
		sum += s->count;
	}
	return !got->share_count || sum == got->count;
}

void sch__load_add_got(const struct sch_node *n, struct sch_gpu_load *load, const struct sch_got *got,
		       int sign)
{
	const char *name = n->row->gres[got->entry]->name;
	for (uint32_t g = 0; sch__same(name, "gpu") && g < n->sharing->gpu_count; g++)
		load[g].whole += (uint32_t)sign * mu_bits_test(&got->index, g);
	for (uint32_t i = 0; i < got->share_count; i++)
		load[got->share[i].gpu].shares[sch__share_kind(name)] += (uint32_t)sign * got->share[i].count;
}

void sch__load_add_row(const struct sch_node *n, struct sch_gpu_load *load, const Mu__GresGot *row, int sign)
{
	for (size_t i = 0; sch__same(row->name, "gpu") && i < row->n_index; i++)
		if (row->index[i] < n->sharing->gpu_count)
			load[row->index[i]].whole += (uint32_t)sign;
	for (size_t i = 0; i < row->n_share; i++)
		load[row->share[i]->gpu].shares[sch__share_kind(row->name)] +=
		    (uint32_t)sign * row->share[i]->count;
}

void sch__load_add(const struct sch_node *n, struct sch_gpu_load *load, const struct sch_gpu_load *other,
		   int sign)
{
	for (uint32_t g = 0; g < n->sharing->gpu_count; g++) {
		load[g].whole += (uint32_t)sign * other[g].whole;
		for (int k = 0; k < SCH_SHARE_KINDS; k++)
			load[g].shares[k] += (uint32_t)sign * other[g].shares[k];
	}
}

void sch__load_raise(const struct sch_node *n, struct sch_gpu_load *peak, const struct sch_gpu_load *load)
{
	for (uint32_t g = 0; g < n->sharing->gpu_count; g++) {
		if (load[g].whole > peak[g].whole)
			peak[g].whole = load[g].whole;
		for (int k = 0; k < SCH_SHARE_KINDS; k++)
			if (load[g].shares[k] > peak[g].shares[k])
				peak[g].shares[k] = load[g].shares[k];
	}
}

/* ---- rows ---- */

void sch__share_append(Mu__GpuShare **list, size_t *count, struct sch_gpu_share share, struct mu_arena *arena)
{
	Mu__GpuShare *row = list[(*count)++] = mu_arena_alloc(arena, sizeof(*row));
	mu__gpu_share__init(row);
	SCH_SET(row, gpu, share.gpu);
	SCH_SET(row, count, share.count);
	SCH_SET(row, total, share.total);
}

void sch__shares_describe(const struct sch_node *n, uint32_t entry, Mu__GresHave *row, struct mu_arena *arena)
{
	enum sch_share_kind kind = sch__share_kind(row->name);
	bool used = false;
	if (!sch__is_gpu_share(n, entry))
		return;
	row->share = mu_arena_alloc(arena, n->sharing->gpu_count * sizeof(void *));
	row->n_share = 0;
	for (uint32_t g = 0; g < n->sharing->gpu_count; g++) {
		const struct sch_shared_gpu *gpu = &n->sharing->gpu[g];
		uint32_t count = n->room.load[g].shares[kind];
		if (!gpu->total[kind] || gpu->share_entry[kind] != entry)
			continue;
		used = used || count;
		sch__share_append(row->share, &row->n_share,
				  (struct sch_gpu_share){g, count, gpu->total[kind]}, arena);
	}
	row->n_share = used ? row->n_share : 0;
}

/* ---- requests ---- */

static const Mu__GresAsk *ask_at(const Mu__JobSpec *spec, size_t i)
{
	return i < spec->n_gres ? spec->gres[i] : spec->gres_task[i - spec->n_gres];
}

static int refuse(struct mu_err *err, const char *why)
{
	return mu_fail(err, MU_EGRES, "%s: %s", mu_strerror(MU_EGRES), why);
}

int sch__shares_check(const struct sch_state *st, const Mu__JobSpec *spec, struct mu_err *err)
{
	bool gpus = spec->n_gres_job || spec->ntasks_per_gpu, shares = false;
	if (!sch__since(st, SCH_LEVEL_GPU_SHARES))
		return 0;
	for (size_t i = 0; i < spec->n_gres + spec->n_gres_task; i++) {
		const Mu__GresAsk *ask = ask_at(spec, i);
		gpus = gpus || (ask->count && sch__same(ask->name, "gpu"));
		if (!ask->count || sch__share_kind(ask->name) == SCH_SHARE_NONE)
			continue;
		shares = true;
		for (size_t k = 0; k < i; k++) {
			const Mu__GresAsk *other = ask_at(spec, k);
			if (!other->count || sch__share_kind(other->name) == SCH_SHARE_NONE)
				continue;
			if (!sch__same(other->name, ask->name))
				return refuse(err, "request shard or mps, not both");
			if (sch__same(ask->type, NULL) || sch__same(other->type, NULL) ||
			    sch__same(ask->type, other->type))
				return refuse(err, "request shard or mps once, or once for each type");
		}
	}
	if (shares && gpus)
		return refuse(err, "request whole GPUs or shares of one (shard, mps), not both");
	if (shares && spec->gpu_freq)
		return refuse(err, "--gpu-freq needs whole GPUs, not shard or mps");
	if (spec->one_task_per_sharing && !st->config.shares_span_gpus)
		return refuse(
		    err,
		    "--gres-flags=one-task-per-sharing needs SelectTypeParameters=MULTIPLE_SHARING_GRES_PJ");
	return 0;
}
