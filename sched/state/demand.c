/* sched/state/demand.c: what a job holds or would hold, as numbers by trackable resource, and what it is billed for
 * that. Who counts them is tally.c, who bounds them limit.c. */

#include "sched/needs/released_resolved.h"
#include "sched/state/account.h"
#include "sched/state/demand.h"
#include "sched/state/licence.h"
#include "sched/needs/shape.h"

static void want(const struct sch_state *st, struct sch_demand *d, const char *name, int64_t total,
		 int64_t node)
{
	uint32_t tres = sch__tres_known(st, name);
	if (tres == SCH_TRES_MAX)
		return; /* No limit and no weight knows it. */
	d->v[tres] += total;
	if (node > d->node[tres])
		d->node[tres] = node;
}

static void want_gres(const struct sch_state *st, struct sch_demand *d, const char *name, const char *type,
		      int64_t total, int64_t node)
{
	char text[SCH_TRES_NAME];
	sch__tres_gres(text, name, NULL);
	want(st, d, text, total, node);
	if (!type || !*type)
		return;
	sch__tres_gres(text, name, type);
	want(st, d, text, total, node);
}

void sch__demand_know(struct sch_state *st, const struct sch_job *j)
{
	char text[SCH_TRES_NAME];
	for (uint32_t i = 0; i < j->run->alloc_count; i++)
		for (uint32_t g = 0; g < j->run->alloc[i].got_count; g++) {
			const struct sch_got *got = &j->run->alloc[i].got[g];
			sch__tres_gres(text, sch__text(got->name), NULL);
			sch__tres(st, text);
			sch__tres_gres(text, sch__text(got->name), sch__text(got->type));
			sch__tres(st, text);
		}
}

static void want_licences(const struct sch_state *st, struct sch_demand *d, const char *text)
{
	for (uint32_t i = 0; text && i < st->accounts.tres_count; i++) {
		if (!(st->accounts.policy.licences >> i & 1))
			continue;
		const char *name = st->accounts.tres_name[i] + strlen(SCH_TRES_LICENCE);
		d->v[i] =
		    sch__lic_asked(text, &(struct sch_lic_ask){.name = name, .len = (uint32_t)strlen(name)});
	}
}

struct billed_demand {
	const struct sch_state *st;
	const struct sch_demand *demand;
};

static uint64_t billed_amount(const void *arg, const char *name)
{
	const struct billed_demand *b = arg;
	uint32_t tres = strcmp(name, "cpu") == 0 ? SCH_TRES_CPU : sch__tres_known(b->st, name);
	return tres < SCH_TRES_MAX ? (uint64_t)b->demand->v[tres] : 0;
}

static void bill(const struct sch_state *st, const struct sch_part *p, struct sch_demand *d)
{
	struct mu_billed billed = {.mode = st->accounts.policy.bill,
				   .discounts = sch__since(st, SCH_LEVEL_ACCOUNTING),
				   .amount = billed_amount,
				   .arg = &(struct billed_demand){st, d}};
	d->v[SCH_TRES_BILLING] = (int64_t)(mu_billing(p ? p->row->conf : NULL, &billed) & INT64_MAX);
	d->node[SCH_TRES_BILLING] = d->v[SCH_TRES_BILLING];
}

static int64_t per_node(int64_t total, int64_t nodes)
{
	return total / nodes + (total % nodes != 0);
}

/* What R requests, with the generic resources of S. Totals are spread over the NODES_ESTIMATE nodes that they need. */
static void demand_request(const struct sch_state *st, const struct sch_shape *s, struct mu_request r,
			   uint32_t nodes_estimate, struct sch_demand *ret)
{
	bool current = sch__since(st, SCH_LEVEL_REQUESTS);
	int64_t nodes = (int64_t)r.nodes, spread = current && nodes_estimate > nodes ? nodes_estimate : nodes;
	uint64_t cpus = mu_request_cpus(&r);
	if (!current)
		r.mem_gpu_mib = 0;
	memset(ret, 0, sizeof(*ret));
	ret->v[SCH_TRES_CPU] = (int64_t)cpus;
	ret->v[SCH_TRES_MEM] = (int64_t)mu_request_mem_mib(&r, cpus);
	ret->v[SCH_TRES_NODE] = nodes;
	ret->v[SCH_TRES_WALL] = ret->node[SCH_TRES_NODE] = 1;
	ret->node[SCH_TRES_CPU] = per_node(ret->v[SCH_TRES_CPU], spread);
	ret->node[SCH_TRES_MEM] = per_node(ret->v[SCH_TRES_MEM], r.mem_node_mib ? nodes : spread);
	for (uint32_t i = 0; i < s->ask_count; i++)
		want_gres(st, ret, s->ask[i].name->text, sch__text(s->ask[i].type), (int64_t)s->ask[i].count * nodes,
			  (int64_t)s->ask[i].count);
	for (uint32_t i = 0; i < s->task_ask_count; i++) {
		const struct sch_ask *ask = &s->task_ask[i];
		int64_t all = (int64_t)(ask->count * r.tasks);
		if (current && r.node_gpus && sch__same(ask->name->text, "gpu"))
			continue; /* The tasks divide the GPUs of their node. */
		want_gres(st, ret, ask->name->text, sch__text(ask->type), all, per_node(all, spread));
	}
	for (uint32_t i = 0; i < s->gpu_type_count; i++) {
		int64_t all = (int64_t)s->gpu_type[i].count;
		want_gres(st, ret, "gpu", sch__text(s->gpu_type[i].type), all, per_node(all, spread));
	}
	for (uint32_t i = 0; i < s->total_count; i++) {
		int64_t all = (int64_t)s->total[i].count;
		want_gres(st, ret, sch__text(s->total[i].name), sch__text(s->total[i].type), all, per_node(all, spread));
	}
	if (s->job_gpus && !s->gpu_type_count)
		want_gres(st, ret, "gpu", sch__text(s->job_gpu_type), s->job_gpus, per_node(s->job_gpus, spread));
}

static struct mu_request request_in(const struct sch_state *st, const struct sch_shape *shape, const struct sch_part *p,
				    enum sch_demand_of of)
{
	struct sch_resolved resolved;
	if (of == SCH_DEMAND_GRANTED) {
		sch__resolve_in(st, shape, p, &resolved);
		return resolved.granted;
	}
	sch__resolve_with(st, shape, p, (struct sch_gpu_defaults){0}, &resolved);
	return resolved.requested;
}

static void demand_pending(const struct sch_state *st, const struct sch_job *j, const struct sch_part *p,
			   enum sch_demand_of of, struct sch_demand *ret)
{
	static const struct sch_shape none;
	const struct sch_shape *shape = j->shape ? j->shape : &none;
	struct mu_request r = p && shape->by_partition ? request_in(st, shape, p, of) : sch__released_request(st, j);
	demand_request(st, shape, r, j->nodes_estimate, ret);
	want_licences(st, ret, sch__text(sch__rare(j)->licenses));
	bill(st, p, ret);
}

enum { CACHED_DEMANDS = 32 };

struct sch_demand_cache {
	struct demand_key {
		const struct sch_shape *shape;
		const struct sch_part *part;
		const struct sch_str *licenses;
		uint64_t nodes_estimate;
	} key[CACHED_DEMANDS];
	struct sch_demand demand[CACHED_DEMANDS];
};

void sch__demand_cache_open(const struct sch_state *st, struct mu_arena *arena)
{
	if (!sch__takes_shortcuts(st))
		return;
	st->scratch->demands = mu_arena_reserve(arena, sizeof(struct sch_demand_cache));
	memset(st->scratch->demands->key, 0, sizeof st->scratch->demands->key);
}

void sch__demand_cache_close(const struct sch_state *st)
{
	st->scratch->demands = NULL;
}

void sch__demand_waiting(const struct sch_state *st, const struct sch_job *j, const struct sch_part *p,
			 struct sch_demand *ret)
{
	struct sch_demand_cache *cache = st->scratch->demands;

	if (!cache || !p || !j->shape || !j->shape->by_partition) {
		demand_pending(st, j, p, SCH_DEMAND_GRANTED, ret);
		return;
	}
	struct demand_key key = {j->shape, p, sch__rare(j)->licenses, j->nodes_estimate};
	uint32_t slot = j->shape->id % CACHED_DEMANDS;

	if (memcmp(&cache->key[slot], &key, sizeof key) != 0)
		demand_pending(st, j, p, SCH_DEMAND_GRANTED, &cache->demand[slot]);
	cache->key[slot] = key;
	*ret = cache->demand[slot];
}

void sch__demand_requested(const struct sch_state *st, const struct sch_job *j, const struct sch_part *p,
			   struct sch_demand *ret)
{
	demand_pending(st, j, p, SCH_DEMAND_REQUESTED, ret);
}

/* The least that a request for all memory of a node comes to. */
static uint64_t smallest_node_mib(const struct sch_state *st, const struct sch_want *w)
{
	uint64_t least = UINT64_MAX;
	for (uint32_t i = 0; i < w->part_count; i++) {
		uint64_t mib = sch__smallest_node_mib(st, w->part[i]);
		least = mib < least ? mib : least;
	}
	return least == UINT64_MAX ? 0 : least;
}

static uint64_t first_node_mib(const struct sch_state *st, const struct sch_part *p)
{
	uint32_t rank = mu_bits_next(&p->nodes, 0);
	return rank == UINT32_MAX ? 0 : st->by_rank[rank]->row->real_memory_mib;
}

void sch__demand_spec(const struct sch_state *st, const Mu__JobSpec *spec, const struct sch_want *w,
		      enum sch_demand_of of, struct sch_demand *ret)
{
	MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};
	struct sch_shape shape;
	sch__shape_in(&arena, spec, w, &shape);
	struct mu_request r = sch__shape_request(&shape);
	r.mem_cpu_mib = w->mem_cpu_mib;
	r.mem_node_mib = w->mem_node_mib;
	if (w->by_partition)
		r = request_in(st, &shape, w->part[0], of);
	if ((w->mem_kind == SCH_MEM_NODE || w->mem_kind == SCH_MEM_CPU) && !w->mem_mib && !w->mem_node_mib &&
	    sch__since(st, SCH_LEVEL_REQUESTS))
		r.mem_node_mib = smallest_node_mib(st, w);
	if (of == SCH_DEMAND_SHOWN)
		r.total_cpus = spec->total_cpus;
	if (of == SCH_DEMAND_SHOWN && st->config.memory && !r.mem_cpu_mib && !r.mem_node_mib && !r.mem_gpu_mib)
		r.mem_node_mib = first_node_mib(st, w->part[0]);
	demand_request(st, &shape, r, w->nodes_estimate, ret);
	want_licences(st, ret, spec->licenses);
	bill(st, w->part[0], ret);
}

static void add_node(struct sch_demand *d, uint32_t cpus, uint64_t mem)
{
	d->v[SCH_TRES_CPU] += cpus;
	d->v[SCH_TRES_MEM] += (int64_t)mem;
	d->v[SCH_TRES_NODE]++;
	d->v[SCH_TRES_WALL] = 1;
	d->node[SCH_TRES_NODE] = 1;
	if (cpus > d->node[SCH_TRES_CPU])
		d->node[SCH_TRES_CPU] = cpus;
	if ((int64_t)mem > d->node[SCH_TRES_MEM])
		d->node[SCH_TRES_MEM] = (int64_t)mem;
}

void sch__demand_rows(const struct sch_state *st, const struct sch_job *j, const struct sch_part *p,
		      Mu__AllocNode *const *rows, size_t count, struct sch_demand *ret)
{
	memset(ret, 0, sizeof(*ret));
	ret->rows = rows;
	for (size_t i = 0; i < count; i++) {
		add_node(ret, rows[i]->cpus - rows[i]->idle_cpus, rows[i]->mem_mib);
		for (size_t g = 0; g < rows[i]->n_gres; g++)
			want_gres(st, ret, rows[i]->gres[g]->name, rows[i]->gres[g]->type,
				  (int64_t)rows[i]->gres[g]->count, (int64_t)rows[i]->gres[g]->count);
	}
	want_licences(st, ret, sch__text(sch__rare(j)->licenses));
	bill(st, p, ret);
}

static void demand_allocs(const struct sch_state *st, const struct sch_alloc *a, uint32_t count,
			  struct sch_demand *ret)
{
	memset(ret, 0, sizeof(*ret));
	ret->allocs = a;
	for (uint32_t i = 0; i < count; i++) {
		add_node(ret, a[i].cpus - a[i].idle_cpus, a[i].mem_mib);
		for (uint32_t g = 0; g < a[i].got_count; g++)
			want_gres(st, ret, sch__text(a[i].got[g].name), sch__text(a[i].got[g].type),
				  (int64_t)a[i].got[g].count, (int64_t)a[i].got[g].count);
	}
}

/* As in Slurm, limits and the bill count the licenses with which a run started. */
static const char *counted_licenses(const struct sch_job *j)
{
	bool has_changed = j->state != JOB_PENDING && j->run && j->run->licenses_changed;

	return sch__text(has_changed ? j->run->licenses_at_start : sch__rare(j)->licenses);
}

void sch__demand_allocs(const struct sch_state *st, const struct sch_job *j, const struct sch_part *p,
			const struct sch_alloc *a, uint32_t count, struct sch_demand *ret)
{
	demand_allocs(st, a, count, ret);
	want_licences(st, ret, counted_licenses(j));
	bill(st, p, ret);
}

void sch__demand_running(const struct sch_state *st, const struct sch_job *j, struct sch_demand *ret)
{
	demand_allocs(st, j->run->alloc, j->run->alloc_count, ret);
	want_licences(st, ret, counted_licenses(j));
	ret->v[SCH_TRES_BILLING] = ret->node[SCH_TRES_BILLING] = (int64_t)j->run->billing;
}
