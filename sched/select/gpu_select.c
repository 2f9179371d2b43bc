/* sched/select/gpu_select.c: see gpu_select.h. */
#include "sched/select/gpu_select.h"

#include "sched/gres/gpu_shares.h"
#include "sched/needs/gpus.h"

#define NO_GPU UINT32_MAX

/* The requests for each node, then those for each task. */
static const struct sch_ask *ask_at(const struct sch_shape *s, uint32_t i)
{
	return i < s->ask_count ? &s->ask[i] : &s->task_ask[i - s->ask_count];
}

static enum sch_share_kind kind_of(const struct sch_ask *ask)
{
	return ask->count ? sch__share_kind(sch__text(ask->name)) : SCH_SHARE_NONE;
}

void sch__shares_need(const struct sch_state *st, struct sch_need *need)
{
	const struct sch_shape *s = need->shape;
	struct sch_share_need *ret = &need->gpu_shares;
	ret->enforced = sch__since(st, SCH_LEVEL_GPU_SHARES);
	for (uint32_t i = 0; ret->enforced && i < s->ask_count + s->task_ask_count; i++) {
		const struct sch_ask *ask = ask_at(s, i);
		if (kind_of(ask) == SCH_SHARE_NONE)
			continue;
		/* Only a job that was admitted before the rules came can be invalid. */
		ret->invalid = ret->invalid || need->node_gpus || need->task_gpus || s->job_gpus ||
			       (ret->wanted && ret->kind != kind_of(ask));
		ret->wanted = true;
		ret->kind = kind_of(ask);
	}
	ret->several_gpus = st->config.shares_span_gpus;
	ret->least_loaded = st->config.shares_least_loaded;
	ret->fullest = !ret->least_loaded && !st->config.first_fit && sch__since(st, SCH_LEVEL_TASK_LAYOUT);
	ret->one_task = ret->several_gpus &&
			(s->one_task_per_gpu || (st->config.one_task_per_gpu && !s->many_tasks_per_gpu));
}

uint64_t sch__least_shares(const struct sch_need *need)
{
	const struct sch_shape *s = need->shape;
	uint64_t least = need->gpu_shares.several_gpus ? 1 : UINT32_MAX;
	for (uint32_t i = 0; i < s->ask_count + s->task_ask_count; i++)
		if (kind_of(ask_at(s, i)) != SCH_SHARE_NONE && ask_at(s, i)->count < least)
			least = ask_at(s, i)->count;
	return least;
}

/* ---- choosing ---- */

/* One job's shares on one node, while they are chosen. */
struct choice {
	const struct sch_need *need;
	const struct sch_node *node;
	const struct sch_room *room;
	enum sch_share_kind kind;
	uint32_t by_gpu[SCH_SHARED_GPUS_MAX];
	uint64_t by_entry[SCH_GRES_PER_NODE];
	uint32_t last_gpu; /* that it has shares of, or NO_GPU */
};

static void choice_init(struct choice *c, const struct sch_need *need, const struct sch_node *n,
			const struct sch_room *r)
{
	c->need = need;
	c->node = n;
	c->room = r;
	c->kind = need->gpu_shares.kind;
	c->last_gpu = NO_GPU;
	memset(c->by_gpu, 0, n->sharing->gpu_count * sizeof(c->by_gpu[0]));
	memset(c->by_entry, 0, n->row->n_gres * sizeof(c->by_entry[0]));
}

/* What ASK, which may be NULL, can still have of GPU. Jobs from before the rules hold units of the entry only. */
static uint64_t available(const struct choice *c, const struct sch_ask *ask, uint32_t gpu)
{
	uint32_t entry = c->node->sharing->gpu[gpu].share_entry[c->kind];
	const Mu__GresHave *have = c->node->row->gres[entry];
	uint64_t on_gpu = sch__shares_free(c->node, c->room->load, c->kind, gpu);
	uint64_t used = c->room->gres[entry].count + c->by_entry[entry];
	if (on_gpu <= c->by_gpu[gpu] || used >= have->count ||
	    (ask && ask->type && !sch__same(have->type, ask->type->text)) ||
	    (c->node->sharing->one_gpu[c->kind] && c->last_gpu != NO_GPU && c->last_gpu != gpu))
		return 0;
	on_gpu -= c->by_gpu[gpu];
	return on_gpu < have->count - used ? on_gpu : have->count - used;
}

static void take(struct choice *c, uint32_t gpu, uint64_t count)
{
	c->by_gpu[gpu] += (uint32_t)count;
	c->by_entry[c->node->sharing->gpu[gpu].share_entry[c->kind]] += count;
	c->last_gpu = count ? gpu : c->last_gpu;
}

static uint32_t free_cpus_near(const struct choice *c, uint32_t gpu)
{
	const struct sch_shared_gpu *g = &c->node->sharing->gpu[gpu];
	struct mu_bits near = {0};
	sch__near_cpus(c->node, sch__unit_cores(c->node->row->gres[g->entry], g->unit), &near);
	mu_bits_andnot(&near, &c->room->cpu);
	uint32_t count = mu_bits_count(&near);
	mu_bits_free(&near);
	return count;
}

/* Whether GPU goes before OTHER, which has a lower index. */
static bool is_preferred(const struct choice *c, uint32_t gpu, uint32_t other)
{
	const struct sch_shared_gpu *g = c->node->sharing->gpu;
	const struct sch_gpu_load *load = c->room->load;
	if (c->need->near && free_cpus_near(c, gpu) != free_cpus_near(c, other))
		return free_cpus_near(c, gpu) > free_cpus_near(c, other);
	if (c->need->gpu_shares.fullest && load)
		return g[gpu].total[c->kind] - load[gpu].shares[c->kind] <
		       g[other].total[c->kind] - load[other].shares[c->kind];
	return c->need->gpu_shares.least_loaded && load &&
	       (uint64_t)load[gpu].shares[c->kind] * g[other].total[c->kind] <
		   (uint64_t)load[other].shares[c->kind] * g[gpu].total[c->kind];
}

/* The best GPU that has COUNT for ASK; with UNUSED, among those of which the job has nothing yet. */
static uint32_t best_gpu(const struct choice *c, const struct sch_ask *ask, uint64_t count, bool unused)
{
	uint32_t best = NO_GPU;
	for (uint32_t gpu = 0; gpu < c->node->sharing->gpu_count; gpu++)
		if (!(unused && c->by_gpu[gpu]) && available(c, ask, gpu) >= count &&
		    (best == NO_GPU || is_preferred(c, gpu, best)))
			best = gpu;
	return best;
}

/* Takes up to PARTS parts of SIZE units, each from one GPU, and returns how many it took. */
static uint64_t take_parts(struct choice *c, const struct sch_ask *ask, uint64_t size, uint64_t parts,
			   bool apart)
{
	uint32_t gpu = apart || parts > UINT32_MAX / size ? NO_GPU : best_gpu(c, ask, size * parts, false);
	uint64_t done = 0;
	if (gpu != NO_GPU) {
		take(c, gpu, size * parts);
		return parts;
	}
	if (!c->need->gpu_shares.several_gpus || (c->node->sharing->one_gpu[c->kind] && !apart)) {
		for (gpu = 0; gpu < c->node->sharing->gpu_count; gpu++)
			done = available(c, ask, gpu) / size > done ? available(c, ask, gpu) / size : done;
		if (done)
			take(c, best_gpu(c, ask, size * done, false), size * done);
		return done;
	}
	while (done < parts && (gpu = best_gpu(c, ask, size, apart)) != NO_GPU) {
		uint64_t here = apart ? 1 : available(c, ask, gpu) / size;
		here = here < parts - done ? here : parts - done;
		take(c, gpu, size * here);
		done += here;
	}
	return done;
}

/* Takes the shares of up to TASKS tasks, and returns for how many tasks they suffice. */
static uint32_t take_requested(struct choice *c, uint32_t tasks)
{
	const struct sch_shape *s = c->need->shape;
	if (c->need->gpu_shares.invalid)
		return 0;
	for (uint32_t i = 0; tasks && i < s->ask_count + s->task_ask_count; i++) {
		const struct sch_ask *ask = ask_at(s, i);
		if (kind_of(ask) != c->kind)
			continue;
		if (i >= s->ask_count)
			tasks = (uint32_t)take_parts(c, ask, ask->count, tasks, c->need->gpu_shares.one_task);
		else if (take_parts(c, ask, 1, ask->count, false) < ask->count)
			tasks = 0;
	}
	return tasks;
}

uint32_t sch__shares_tasks(const struct sch_need *need, const struct sch_node *n, const struct sch_room *r,
			   uint32_t tasks)
{
	struct choice c;
	choice_init(&c, need, n, r);
	return take_requested(&c, tasks);
}

void sch__shares_choose(const struct sch_need *need, const struct sch_pick *pick, const struct sch_room *r,
			uint64_t *ret_taken, uint32_t *ret_by_gpu)
{
	const struct sch_node *n = pick->node;
	struct choice c;
	choice_init(&c, need, n, r);
	if (take_requested(&c, pick->tasks) < pick->tasks)
		choice_init(&c, need, n, r);
	for (uint32_t gpu = 0; need->takes_all && gpu < n->sharing->gpu_count; gpu++)
		take(&c, gpu, available(&c, NULL, gpu));
	memcpy(ret_by_gpu, c.by_gpu, n->sharing->gpu_count * sizeof(c.by_gpu[0]));
	for (size_t e = 0; e < n->row->n_gres; e++)
		if (sch__share_kind(n->row->gres[e]->name) == c.kind ||
		    sch__same(n->row->gres[e]->name, "gpu"))
			ret_taken[e] = c.by_entry[e];
}

/* ---- the result ---- */

void sch__shares_record(const struct sch_node *n, uint32_t entry, const uint32_t *by_gpu, Mu__GresGot *got,
			struct mu_arena *arena)
{
	enum sch_share_kind kind = sch__share_kind(got->name);
	got->share = mu_arena_alloc(arena, n->sharing->gpu_count * sizeof(void *));
	for (uint32_t g = 0; g < n->sharing->gpu_count; g++)
		if (by_gpu[g] && n->sharing->gpu[g].share_entry[kind] == entry)
			sch__share_append(
			    got->share, &got->n_share,
			    (struct sch_gpu_share){g, by_gpu[g], n->sharing->gpu[g].total[kind]}, arena);
}

struct sch_gpu_load *sch__planned_load(const struct sch_node *n, const struct sch_room *r,
				       const uint64_t *taken, const uint32_t *by_gpu, struct mu_arena *arena)
{
	struct sch_gpu_load *load = mu_arena_alloc(arena, n->sharing->gpu_count * sizeof(*load));
	uint64_t whole[SCH_GRES_PER_NODE] = {0};
	for (uint32_t g = 0; g < n->sharing->gpu_count; g++) {
		const struct sch_shared_gpu *gpu = &n->sharing->gpu[g];
		load[g].whole = whole[gpu->entry] < taken[gpu->entry] &&
				!mu_bits_test(&r->gres[gpu->entry].used, gpu->unit);
		whole[gpu->entry] += load[g].whole;
		for (int k = 0; by_gpu && k < SCH_SHARE_KINDS; k++)
			if (gpu->total[k] && taken[gpu->share_entry[k]])
				load[g].shares[k] = by_gpu[g];
	}
	return load;
}

uint32_t sch__gpu_set(const struct sch_node *n, const struct sch_gpu_load *load)
{
	uint32_t set = 0;
	for (uint32_t g = 0; g < n->sharing->gpu_count; g++)
		if (load[g].whole || load[g].shares[SCH_SHARE_SHARD] || load[g].shares[SCH_SHARE_MPS])
			set |= UINT32_C(1) << g % 32;
	return set;
}

void sch__keep_to_gpu_set(const struct sch_pick *pick, const struct sch_room *r, struct mu_arena *arena,
			  struct sch_room *ret)
{
	uint32_t count = pick->node->sharing->gpu_count;
	*ret = *r;
	ret->load = mu_arena_dup(arena, r->load, count * sizeof(r->load[0]));
	for (uint32_t g = 0; g < count; g++)
		ret->load[g].whole += !(pick->gpu_set >> g % 32 & 1);
}

const struct sch_room *sch__gpu_view_of(const struct sch_node *n, const struct sch_room *r,
					struct sch_gpu_view *view)
{
	view->room = *r;
	view->room.gres = memcpy(view->gres, r->gres, n->row->n_gres * sizeof(r->gres[0]));
	for (uint32_t g = 0; g < n->sharing->gpu_count; g++) {
		const struct sch_shared_gpu *gpu = &n->sharing->gpu[g];
		const struct sch_gpu_load *load = &r->load[g];
		struct sch_gres_room *entry = &view->gres[gpu->entry];
		if (gpu->unit == 0) {
			memset(view->words[gpu->entry], 0, sizeof(view->words[0]));
			*entry = (struct sch_gres_room){
			    .used = {view->words[gpu->entry], SCH_SHARED_GPUS_MAX / 64}};
		}
		if (load->whole || load->shares[SCH_SHARE_SHARD] || load->shares[SCH_SHARE_MPS]) {
			mu_bits_set(&entry->used, gpu->unit);
			entry->count++;
		}
	}
	return &view->room;
}
