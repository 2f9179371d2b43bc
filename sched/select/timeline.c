/* sched/select/timeline.c: what will be free when. A line is made for one slice from State: what is taken now, the
 * moments at which running jobs reach their limits (timeline_cache.h), and the places of planned jobs. It answers:
 * what is the most that is taken of a node within a span of time, and when does a job first find its places.
 *
 * A job that is ending, or is past its limit, gives its places back "right after now": a plan may count on
 * them, a start may not. */
#include "sched/gres/gpu_index.h"
#include "sched/gres/gpu_shares.h"
#include "proto/base/map_walk.h"
#include "sched/select/gpu_select.h"
#include "sched/select/gpu_types.h"
#include "sched/select/license_line.h"
#include "sched/select/place.h"
#include "sched/select/reserved_use.h"
#include "sched/select/share_timeline.h"
#include "sched/select/timeline.h"
#include "sched/state/held_nodes.h"
#include "sched/state/het_lookup.h"
#include "sched/state/plan.h"
#include "sched/state/queue.h"
#include "sched/state/resv.h"
#include "sched/state/resv_index.h"
#include "sched/state/room.h"

#include <assert.h>
#include <stdlib.h>

/* ---- what is on the line ---- */

static void add_time(struct sch_line *line, int64_t at)
{
	if (at <= line->now_usec || at == INT64_MAX)
		return;
	if (line->new_count == line->new_cap) {
		uint32_t cap = line->new_cap ? 2 * line->new_cap : 256;
		int64_t *v = mu_arena_alloc(line->arena, cap * sizeof(v[0]));
		if (line->new_count)
			memcpy(v, line->new_times, line->new_count * sizeof(v[0]));
		line->new_times = v;
		line->new_cap = cap;
	}
	line->new_times[line->new_count++] = at;
}

static void note_change(struct sch_line *line, const struct sch_node *n)
{
	mu_bits_set(&line->changed, n->rank);
	line->changes++;
}

static struct sch_line_end *add_end(struct sch_line *line, struct sch_line_end *e, const struct sch_node *n,
				    int64_t at)
{
	e->at_usec = at > line->now_usec ? at : line->now_usec + 1;
	e->next = line->ends[n->rank];
	line->ends[n->rank] = e;
	note_change(line, n);
	++*line->steps;
	return e;
}

struct sch_line_end *sch__line_own_ends(struct sch_line *line, const struct sch_node *n)
{
	for (struct sch_line_end **link = &line->ends[n->rank]; *link; link = &(*link)->next) {
		if (!(*link)->cached)
			continue;
		*link = mu_arena_dup(line->arena, *link, sizeof(**link));
		(*link)->cached = false;
		line->order[n->rank].ends = NULL;
	}
	return line->ends[n->rank];
}

void sch__line_lift(struct sch_line *line, const struct sch_node *n, const struct sch_job *j, bool out)
{
	enum { ENDS_PER_STEP = 16 };
	uint32_t ends = 0;

	for (struct sch_line_end *e = sch__line_own_ends(line, n); e; e = e->next, ends++)
		if (e->job == j)
			e->out = out;
	*line->steps += ends / ENDS_PER_STEP;
}

void sch__line_move_end(struct sch_line *line, const struct sch_node *n, struct sch_line_end *e, int64_t at_usec)
{
	if (at_usec < e->at_usec)
		add_time(line, at_usec);
	e->at_usec = at_usec;
	line->order[n->rank].ends = NULL;
}

void sch__line_drop_end(struct sch_line *line, const struct sch_node *n, const struct sch_job *j)
{
	for (struct sch_line_end *e = sch__line_own_ends(line, n); e; e = e->next, ++*line->steps) {
		if (e->job != j)
			continue;
		e->out = true;
		e->job = NULL;
	}
}

static uint64_t *new_gres(struct sch_line *line, const struct sch_node *n)
{
	return mu_arena_alloc(line->arena, (n->row->n_gres + 1) * sizeof(uint64_t));
}

static struct sch_gpu_load *new_load(struct sch_line *line, const struct sch_node *n)
{
	return n->sharing ? mu_arena_alloc(line->arena, n->sharing->gpu_count * sizeof(struct sch_gpu_load)) : NULL;
}

const struct mu_bits *sch__row_cpus(const Mu__AllocNode *row, struct mu_arena *arena)
{
	struct mu_bits cpu = {0}, *ret = mu_arena_alloc(arena, sizeof(*ret));
	int rc = mu_bits_parse(&cpu, row->cpu_list, SCH_CPUS_PER_NODE - 1);
	assert(rc == 0); /* We printed it. */
	ret->word = mu_arena_alloc(arena, (cpu.words + 1) * sizeof(ret->word[0]));
	if (cpu.words)
		memcpy(ret->word, cpu.word, cpu.words * sizeof(ret->word[0]));
	ret->words = cpu.words;
	mu_bits_free(&cpu);
	return ret;
}

void sch__line_ends(struct sch_line *line, const struct sch_node *n, const struct sch_job *j,
		    const struct sch_part *p, const Mu__AllocNode *row, bool exclusive, int64_t at_usec)
{
	struct sch_line_end *e = add_end(line, mu_arena_alloc(line->arena, sizeof(*e)), n, at_usec);
	e->job = j;
	e->part = p;
	uint32_t tpc = n->tpc;
	e->use.cpus = row->cpus;
	e->use.cores = (row->cpus + tpc - 1) / tpc;
	e->use.mem_mib = row->mem_mib;
	if (row->share && *row->share) {
		e->use.share = row->share;
		e->use.share_cpu = sch__row_cpus(row, line->arena);
	}
	e->use.exclusive = exclusive;
	e->use.gres = row->n_gres ? new_gres(line, n) : NULL;
	e->use.load = row->n_gres ? new_load(line, n) : NULL;
	for (size_t i = 0; i < row->n_gres; i++) {
		uint32_t entry = sch__gres_entry(n, row->gres[i]);
		assert(entry != UINT32_MAX);
		e->use.gres[entry] += row->gres[i]->count;
		if (e->use.load)
			sch__load_add_row(n, e->use.load, row->gres[i], 1);
		for (size_t k = 0; n->row->n_gpu_drain && k < row->gres[i]->n_index; k++)
			sch__use_drop_drained(n, entry, row->gres[i]->index[k], &e->use);
	}
	add_time(line, e->at_usec);
}

/* ---- the deltas of one node ---- */

static struct sch_line_delta delta_of(const struct sch_node *n, const struct sch_use *use, int64_t at_usec,
				      bool take)
{
	int sign = take ? -1 : 1;

	return (struct sch_line_delta){.at_usec = at_usec,
				       .use = use,
				       .take = take,
				       .mem_mib = sign * (int64_t)use->mem_mib,
				       .cpus = use->share ? 0 : sign * (int32_t)use->cpus,
				       .gpus = sign * (int32_t)sch__gpus_in_use(n, use),
				       .jobs = (int8_t)(use->parked ? 0 : -sign),
				       .exclusive = (int8_t)(use->exclusive ? -sign : 0)};
}

static bool comes_after(const struct sch_line_delta *a, const struct sch_line_delta *b)
{
	return a->at_usec != b->at_usec ? a->at_usec > b->at_usec : a->take && !b->take;
}

static int by_moment(const void *a, const void *b)
{
	return (int)comes_after(a, b) - (int)comes_after(b, a);
}

/* Moves the last delta of O to its place. */
static void sort_in_last(struct sch_line_order *o)
{
	struct sch_line_delta last = o->v[o->count - 1];
	uint32_t i = o->count - 1;

	for (; i > 0 && comes_after(&o->v[i - 1], &last); i--)
		o->v[i] = o->v[i - 1];
	o->v[i] = last;
}

static void append_span(struct sch_line_order *o, const struct sch_node *n, const struct sch_line_span *s,
			bool sorted)
{
	for (int take = 1; take >= 0; take--) {
		struct sch_line_delta *d = &o->v[o->count++];

		*d = delta_of(n, &s->use, take ? s->from_usec : s->until_usec, take);
		d->span = s;
		d->plan = s->plan;
		if (s->resv) {
			d->cpus = 0;
			d->gpus = 0;
			d->jobs = 0;
		}
		if (sorted)
			sort_in_last(o);
	}
}

static bool order_is_current(const struct sch_line *line, const struct sch_node *n)
{
	const struct sch_line_order *o = &line->order[n->rank];

	return o->ends == line->ends[n->rank] && o->spans == line->spans[n->rank];
}

const struct sch_line_order *sch__line_order(struct sch_line *line, const struct sch_node *n)
{
	enum { SPARE = 4, INSERTION_SORT_MAX = 256, DELTAS_PER_STEP = 4 };
	struct sch_line_order *o = &line->order[n->rank];
	uint32_t count = 0;

	if (order_is_current(line, n))
		return o;
	bool first = !o->v;

	o->ends = line->ends[n->rank];
	o->spans = line->spans[n->rank];
	for (const struct sch_line_end *e = o->ends; e; e = e->next)
		count++;
	for (const struct sch_line_span *s = o->spans; s; s = s->next)
		count += 2;
	if (count > o->cap) {
		o->cap = first ? count + SPARE : 2 * count;
		o->v = mu_arena_reserve(line->arena, o->cap * sizeof(o->v[0]));
	}
	bool by_insertion = count <= INSERTION_SORT_MAX;

	o->count = 0;
	for (const struct sch_line_end *e = o->ends; e; e = e->next) {
		o->v[o->count] = delta_of(n, &e->use, sch__end_time(line, e), false);
		o->v[o->count++].end = e;
		if (by_insertion)
			sort_in_last(o);
	}
	/* The list has the latest plans first, so insertion is quick only in the other direction. */
	uint32_t span_count = (count - o->count) / 2, i = 0;
	const struct sch_line_span **spans = span_count ? mu_arena_reserve(line->arena, span_count * sizeof(void *)) : NULL;

	for (const struct sch_line_span *s = o->spans; s && i < span_count; s = s->next)
		spans[i++] = s;
	while (i > 0)
		append_span(o, n, spans[--i], by_insertion);
	if (!by_insertion)
		qsort(o->v, o->count, sizeof(o->v[0]), by_moment);
	*line->steps += 1 + count / DELTAS_PER_STEP;
	if (first && line->setup_steps)
		*line->setup_steps += 1 + count / DELTAS_PER_STEP;
	return o;
}

static void add_span(struct sch_line *line, const struct sch_node *n, struct sch_line_span *s)
{
	struct sch_line_order *o = &line->order[n->rank];

	if (o->count + 2 <= o->cap && order_is_current(line, n)) {
		append_span(o, n, s, true);
		o->spans = s;
	}
	s->next = line->spans[n->rank];
	line->spans[n->rank] = s;
	++*line->steps;
}

/* ---- plans ---- */

struct sch_job_plans {
	uint32_t id; /* 0: a free slot */
	struct sch_plan *first;
};

static struct sch_job_plans *slot_of(const struct sch_line *line, uint32_t id)
{
	uint32_t mask = line->job_cap - 1, i = (id * UINT32_C(2654435761)) >> 8 & mask;

	while (line->by_job[i].id && line->by_job[i].id != id)
		i = (i + 1) & mask;
	return &line->by_job[i];
}

static void make_room_for_jobs(struct sch_line *line, size_t count)
{
	const struct sch_job_plans *old = line->by_job;
	uint32_t old_cap = line->job_cap;

	if (2 * count < old_cap)
		return;
	for (line->job_cap = 16; line->job_cap <= 2 * count;)
		line->job_cap *= 2;
	line->by_job = mu_arena_alloc(line->arena, line->job_cap * sizeof(*old));
	for (uint32_t i = 0; i < old_cap; i++)
		if (old[i].id)
			*slot_of(line, old[i].id) = old[i];
}

struct sch_plan *sch__line_plans(const struct sch_line *line, uint32_t job_id)
{
	return slot_of(line, job_id)->first;
}

static bool comes_before(const struct sch_plan *a, const struct sch_plan *b)
{
	if (a->claim != b->claim)
		return a->claim;
	/* Tasks with the same start stay in their order. */
	return a->start_usec == b->start_usec ? a->is_kept && !b->is_kept : a->start_usec < b->start_usec;
}

static void link_plan(struct sch_line *line, struct sch_plan *plan)
{
	make_room_for_jobs(line, line->job_count + 1);
	struct sch_job_plans *slot = slot_of(line, plan->job->id);
	struct sch_plan **link = &slot->first;

	if (!slot->id)
		line->job_count++;
	slot->id = plan->job->id;
	while (*link && !comes_before(plan, *link))
		link = &(*link)->next;
	plan->next = *link;
	*link = plan;
	line->plan_count++;
}

bool sch__has_choice_of_devices(const struct sch_need *need, const struct sch_node *n)
{
	const struct sch_shape *s = need->shape;

	if (s->ask_count || s->task_ask_count || s->job_gpus || s->total_count)
		return n->sharing || n->row->n_gres > 1;
	return n->sharing && need->takes_all;
}

bool sch__uses_the_same(const struct sch_need *need, const struct sch_pick *a, const struct sch_pick *b)
{
	return !need->shape->total_count && a->tasks == b->tasks && a->gpus == b->gpus &&
	       a->node->class == b->node->class && !a->node->sharing;
}

/* The room in which PLAN chooses its devices. It avoids those of other plans, unless it displaces them. */
static const struct sch_room *room_for_devices(struct sch_line *line, const struct sch_plan *plan,
					       const struct sch_plan_draft *draft, const struct sch_pick *pick)
{
	static const struct sch_view everything, claims = {.plans = SCH_SEE_CLAIMS};
	struct sch_overlay window = sch__line_window(line, &everything, plan->from_usec, plan->until_usec);

	if (plan->claim || draft->view) {
		struct sch_pick fit = sch__fit(draft->need, pick->node, sch__line_room(&window, pick->node));

		if (!sch__pick_fits(draft->need, pick, &fit))
			window.view = plan->claim ? &claims : draft->view;
	}
	return sch__line_room(&window, pick->node);
}

static void add_plan_spans(struct sch_line *line, struct sch_plan *plan, const struct sch_plan_draft *draft)
{
	static const struct sch_gres_room no_gres[SCH_GRES_PER_NODE];
	const struct sch_need *need = draft->need;
	const struct sch_room empty = {.gres = (struct sch_gres_room *)no_gres};
	struct sch_line_span *s = mu_arena_alloc(line->arena, plan->count * sizeof(*s));

	for (uint32_t i = 0; i < plan->count; i++, s++) {
		struct sch_pick *pick = &plan->pick[i];
		const struct sch_node *n = pick->node;

		if (draft->use)
			s->use = draft->use[i];
		else if (sch__has_choice_of_devices(need, n))
			sch__use(need, pick, room_for_devices(line, plan, draft, pick), line->arena, &s->use);
		else if (i && sch__uses_the_same(need, pick - 1, pick))
			s->use = s[-1].use;
		else
			sch__use(need, pick, n->sharing ? &n->room : &empty, line->arena, &s->use);
		if (!need->shape->gpu_type_count)
			pick->gpu_set = s->use.load ? sch__gpu_set(n, s->use.load) : 0;
		s->plan = plan;
		s->from_usec = plan->from_usec;
		s->until_usec = plan->until_usec;
		add_span(line, n, s);
		note_change(line, n);
		line->sharing = line->sharing || s->use.share;
	}
}

struct sch_plan *sch__line_plan(struct sch_line *line, const struct sch_plan_draft *draft)
{
	struct sch_plan *plan = mu_arena_reserve(line->arena, sizeof(*plan));
	int64_t from = draft->start_usec;
	bool binds = sch__plan_binds(line->st, draft->job, draft->start_usec);
	bool lends = binds && sch__plan_lends(line->st, draft->job, draft->need->part, draft->start_usec);

	/* A plan whose moment has come but whose nodes have not keeps the end that it was promised. */
	if (from <= line->now_usec )
		from = line->now_usec + 1;
	*plan = (struct sch_plan){.rank = sch__rank(line->st, draft->job, draft->need->part),
				  .group = sch__plan_group(draft->job),
				  .claim = draft->claim,
				  .is_new = true,
				  .is_kept = draft->is_kept,
				  .binds = binds && !lends,
				  .lends = lends,
				  .job = draft->job,
				  .part = draft->need->part,
				  .start_usec = draft->start_usec,
				  .from_usec = from,
				  .until_usec = sch__plan_end(line->st, draft->start_usec, draft->length_usec, from),
				  .pick = mu_arena_dup(line->arena, draft->pick, draft->count * sizeof(*draft->pick)),
				  .count = draft->count};
	link_plan(line, plan);
	add_plan_spans(line, plan, draft);
	sch__line_lic(line, plan->job, plan->from_usec, plan->until_usec, plan);
	add_time(line, plan->until_usec);
	return plan;
}

void sch__line_unplan(struct sch_line *line, struct sch_plan *plan)
{
	struct sch_plan **link = &slot_of(line, plan->job->id)->first;

	assert(!plan->dropped);
	while (*link != plan)
		link = &(*link)->next;
	*link = plan->next;
	plan->dropped = true;
	for (uint32_t i = 0; i < plan->count; i++)
		note_change(line, plan->pick[i].node);
}

void sch__line_unplan_job(struct sch_line *line, const struct sch_job *job)
{
	for (struct sch_plan *plan; (plan = sch__line_plans(line, job->id));)
		sch__line_unplan(line, plan);
}

/* ---- reservations ---- */

/* A node has so many spans for whole-node reservations. One more covers all the later ones and their gaps. */
enum { RESV_SPANS_MAX = 32 };

static void add_resv_span(struct sch_line *line, const struct sch_node *n, const struct sch_line_span *model)
{
	add_span(line, n, mu_arena_dup(line->arena, model, sizeof(*model)));
}

static int64_t last_resv_end(struct sch_line *line)
{
	const struct sch_resv_index *index = sch__resv_index(line->st);
	int64_t from, until;

	if (line->resvs_last_end_usec)
		return line->resvs_last_end_usec;
	for (uint32_t i = 0; i < index->count; i++)
		for (uint32_t k = 0; k < SCH_RESV_LINE_TIMES &&
				     sch__resv_time(index->entry[i].resv, line->now_usec, k, &from, &until);
		     k++)
			if (until > line->resvs_last_end_usec)
				line->resvs_last_end_usec = until;
	add_time(line, line->resvs_last_end_usec);
	return line->resvs_last_end_usec;
}

static void reserve_whole_nodes(struct sch_line *line, const struct sch_resv *r, int64_t first_from,
				int64_t from, int64_t until)
{
	struct mu_bits *merged = &line->resvs_merged;

	for (uint32_t w = 0; w < r->nodes.words && w < merged->words; w++)
		for (uint64_t rest = r->nodes.word[w] & ~merged->word[w]; rest; rest &= rest - 1) {
			uint32_t rank = w * 64 + (uint32_t)__builtin_ctzll(rest);
			struct sch_line_span span = {
			    .resv = r, .from_usec = from, .until_usec = until, .use.exclusive = true};

			if (line->resv_spans[rank]++ == RESV_SPANS_MAX) {
				span.merged = true;
				span.from_usec = first_from;
				span.until_usec = last_resv_end(line);
				mu_bits_set(merged, rank);
			}
			add_resv_span(line, line->st->by_rank[rank], &span);
		}
}

/* MODEL has the reservation and the times. */
static void reserve_units(struct sch_line *line, const struct sch_node *n, const struct sch_resv_units *units,
			  struct sch_line_span model)
{
	if (model.from_usec < model.until_usec) {
		model.use = sch__reserved_use(n, units, line->arena);
		add_resv_span(line, n, &model);
	}
}

/* What a job of the reservation holds is taken already, so it counts as reserved only from that job's end. */
static void reserve_part(struct sch_line *line, const struct sch_resv_part *p, struct sch_line_span model)
{
	MU_CLEANUP(sch__resv_units_free) struct sch_resv_units unused = {0};

	sch__resv_units_add(&unused, &p->units);
	for (const struct sch_line_end *e = line->cache->first[p->node->rank]; e && model.resv->jobs; e = e->next) {
		MU_CLEANUP(sch__resv_units_free) struct sch_resv_units held = {0};
		struct sch_line_span later = model;

		later.from_usec = sch__end_time(line, e);
		if (later.from_usec > model.from_usec &&
		    sch__take_held_units(model.resv, e->job, p->node, &unused, &held))
			reserve_units(line, p->node, &held, later);
	}
	reserve_units(line, p->node, &unused, model);
}

static void load_resv(struct sch_line *line, const struct sch_resv *r)
{
	int64_t first_from = 0, from, until;

	for (uint32_t k = 0; k < SCH_RESV_LINE_TIMES && sch__resv_time(r, line->now_usec, k, &from, &until); k++) {
		if (k == 0)
			first_from = from;
		if (until <= line->now_usec)
			continue;
		add_time(line, until);
		++*line->steps;
		for (const struct sch_resv_part *p = r->part; p < r->part + r->part_count; p++)
			reserve_part(line, p, (struct sch_line_span){.resv = r, .from_usec = from, .until_usec = until});
		if (!r->part_count)
			reserve_whole_nodes(line, r, first_from, from, until);
	}
}

void sch__line_load_resvs(struct sch_line *line, int64_t until_usec)
{
	if (until_usec <= line->resvs_until_usec)
		return;
	const struct sch_resv_index *index = sch__resv_index(line->st);
	uint64_t steps_before = *line->steps;

	while (line->resvs_loaded < index->count && index->entry[line->resvs_loaded].start_usec < until_usec) {
		if (!line->resv_spans) {
			uint32_t words = line->st->node_count / 64 + 1;

			line->resv_spans = mu_arena_alloc(line->arena, line->st->node_count + 1);
			line->resvs_merged = (struct mu_bits){mu_arena_alloc(line->arena, words * sizeof(uint64_t)), words};
		}
		load_resv(line, index->entry[line->resvs_loaded++].resv);
	}
	bool more = line->resvs_loaded < index->count;

	line->resvs_until_usec = more ? index->entry[line->resvs_loaded].start_usec : INT64_MAX;
	if (line->setup_steps)
		*line->setup_steps += *line->steps - steps_before;
}

void sch__line_init(struct sch_line *line, const struct sch_overlay *rooms, struct mu_arena *arena,
		    uint64_t *steps)
{
	const struct sch_state *st = rooms->st;
	*line = (struct sch_line){
	    .st = st, .arena = arena, .rooms = rooms, .now_usec = st->cluster->now_usec, .steps = steps};
	line->cache = sch__timeline_update(st);
	line->ends = mu_arena_dup(arena, line->cache->first, (st->node_count + 1) * sizeof(line->ends[0]));
	line->spans = mu_arena_alloc(arena, (st->node_count + 1) * sizeof(line->spans[0]));
	line->order = mu_arena_alloc(arena, (st->node_count + 1) * sizeof(line->order[0]));
	line->changed.words = st->node_count / 64 + 1;
	line->changed.word = mu_arena_alloc(arena, line->changed.words * sizeof(uint64_t));
	add_time(line, line->now_usec + 1);
	sch__line_load_licenses(line);
	make_room_for_jobs(line, st->plans.count);
}

/* ---- one node ---- */

bool sch__line_sees(const struct sch_view *view, const struct sch_line_span *s, const struct sch_node *n)
{
	const struct sch_resv *own = view->resv;

	if (s->plan)
		return sch__respects(view, s->plan);
	if (view->plans == SCH_SEE_NOTHING || (view->cores_masked && s->resv->part_count))
		return false;
	if (!own)
		return true;
	bool prevails = sch__resv_flag(own, RESV_FLAG_MAINT | RESV_FLAG_OVERLAP) && mu_bits_test(&own->nodes, n->rank);
	bool may_cover_own = s->merged && mu_bits_test(&own->nodes, n->rank);

	return s->resv != own && !prevails && !may_cover_own;
}

static void take(struct sch_room *r, const struct sch_node *n, const struct sch_use *u)
{
	if (!u->share) {
		r->cpus += u->cpus;
		r->cores += u->cores;
	}
	r->mem_mib += u->mem_mib;
	r->jobs++;
	r->exclusive = r->exclusive || u->exclusive;
	for (size_t g = 0; u->gres && g < n->row->n_gres; g++)
		r->gres[g].count += u->gres[g];
	if (u->load)
		sch__load_add(n, r->load, u->load, 1);
}

static void give(struct sch_room *r, const struct sch_node *n, const struct sch_use *u)
{
	assert(u->share || r->cpus >= u->cpus);
	assert(r->mem_mib >= u->mem_mib);
	assert(u->parked || r->jobs > 0);
	if (!u->share) {
		r->cpus -= u->cpus;
		r->cores = r->cores > u->cores ? r->cores - u->cores : 0;
	}
	r->mem_mib -= u->mem_mib;
	r->jobs -= !u->parked;
	r->exclusive = r->exclusive && !u->exclusive;
	for (size_t g = 0; u->gres && g < n->row->n_gres; g++)
		r->gres[g].count -= u->gres[g];
	if (u->load)
		sch__load_add(n, r->load, u->load, -1);
}

static void copy_room(struct sch_room *dst, const struct sch_room *src, const struct sch_node *n)
{
	struct sch_gres_room *gres = dst->gres;
	struct sch_gpu_load *load = dst->load;
	*dst = *src;
	dst->gres = gres;
	dst->load = src->load ? memcpy(load, src->load, n->sharing->gpu_count * sizeof(*load)) : NULL;
	dst->stack = NULL;
	dst->cpu = dst->veil = (struct mu_bits){0}; /* Which ones will be free nobody knows: only how many. */
	for (size_t g = 0; g < n->row->n_gres; g++)
		dst->gres[g].count = src->gres[g].count;
}

static void raise_to(struct sch_room *peak, const struct sch_node *n, const struct sch_room *r)
{
	peak->cpus = peak->cpus > r->cpus ? peak->cpus : r->cpus;
	peak->cores = peak->cores > r->cores ? peak->cores : r->cores;
	peak->jobs = peak->jobs > r->jobs ? peak->jobs : r->jobs;
	peak->mem_mib = peak->mem_mib > r->mem_mib ? peak->mem_mib : r->mem_mib;
	peak->exclusive = peak->exclusive || r->exclusive;
	for (size_t g = 0; g < n->row->n_gres; g++)
		if (r->gres[g].count > peak->gres[g].count)
			peak->gres[g].count = r->gres[g].count;
	if (r->load)
		sch__load_raise(n, peak->load, r->load);
}

/* Whole nodes may be promised more than once (reservations that overlap): they are counted. */
static void apply(struct sch_room *r, const struct sch_node *n, const struct sch_line_delta *d,
		  uint32_t *exclusive)
{
	if (d->take)
		take(r, n, d->use);
	else
		give(r, n, d->use);
	if (d->use->exclusive && d->take)
		++*exclusive;
	else if (d->use->exclusive && *exclusive)
		--*exclusive;
	r->exclusive = *exclusive > 0;
}

const struct sch_room *sch__line_room(const struct sch_overlay *window, const struct sch_node *n)
{
	enum { DELTAS_PER_STEP = 8 };
	struct sch_line *line = window->line;
	const struct sch_view *view = window->view;
	int64_t from_usec = window->from_usec, until_usec = window->until_usec;
	struct sch_gres_room gres[SCH_GRES_PER_NODE];
	struct sch_gpu_load load[SCH_SHARED_GPUS_MAX];
	struct sch_room at = {.gres = gres, .load = load};
	const struct sch_room *base = line->rooms->room[n->rank] ? line->rooms->room[n->rank] : &n->room;
	uint32_t i = 0, exclusive = base->exclusive;
	bool sharing = base->stack || line->sharing;
	if (base->load && !line->load)
		line->load = mu_arena_alloc(line->arena, sizeof(load));
	line->peak.gres = line->gres;
	line->peak.load = line->load;
	sch__line_load_resvs(line, until_usec);
	/* Most nodes: nothing is taken later, all only comes free. */
	if (!line->spans[n->rank] || view->plans == SCH_SEE_NOTHING) {
		copy_room(&line->peak, base, n);
		sch__share_apart(n, base, &line->peak);
		const struct sch_line_end *e = from_usec > line->now_usec ? line->ends[n->rank] : NULL;
		for (; sch__any_end_by(e, from_usec); e = e->next, ++*line->steps)
			if (e->at_usec <= from_usec && !e->out)
				give(&line->peak, n, &e->use);
		if (base->stack)
			sch__share_at(window, n, base, from_usec, &line->peak);
		return &line->peak;
	}
	const struct sch_line_order *o = sch__line_order(line, n);
	copy_room(&at, base, n);
	sch__share_apart(n, base, &at);
	for (; i < o->count && o->v[i].at_usec <= from_usec; i++)
		if (sch__delta_counts(view, &o->v[i], n))
			apply(&at, n, &o->v[i], &exclusive);
	copy_room(&line->peak, &at, n);
	if (sharing)
		sch__share_at(window, n, base, from_usec, &line->peak);
	/* Within the span more can only be taken where a plan begins. */
	while (i < o->count && o->v[i].at_usec < until_usec) {
		int64_t moment = o->v[i].at_usec;
		bool more = false;
		for (; i < o->count && o->v[i].at_usec == moment; i++) {
			if (!sch__delta_counts(view, &o->v[i], n))
				continue;
			apply(&at, n, &o->v[i], &exclusive);
			more = more || o->v[i].take;
		}
		if (!more)
			continue;
		struct sch_room then = at;
		if (sharing)
			sch__share_at(window, n, base, moment, &then);
		raise_to(&line->peak, n, &then);
	}
	*line->steps += i / DELTAS_PER_STEP;
	return &line->peak;
}

/* ---- moments ---- */

static int by_time(const void *a, const void *b)
{
	int64_t x = *(const int64_t *)a, y = *(const int64_t *)b;
	return x < y ? -1 : x > y;
}

static void running_times(struct sch_line *line)
{
	int64_t *v = mu_arena_alloc(line->arena, (line->st->running.count + 1) * sizeof(v[0]));
	struct mu_map_walk walk;
	uint64_t end = 0;
	mu_map_walk_from_u64(&walk, &line->st->running, (uint64_t)line->now_usec + 1);
	while (mu_map_walk_next_u64(&walk, &end) && end < INT64_MAX)
		v[line->time_count++] = (int64_t)end;
	line->times = v;
}

/* Merges into a new array, because a search may refer to the old one. */
static void sort_times(struct sch_line *line)
{
	sch__line_load_resvs(line, INT64_MAX);
	if (!line->new_count)
		return;
	if (!line->times)
		running_times(line);
	int64_t *v = mu_arena_alloc(line->arena, (line->time_count + line->new_count) * sizeof(v[0]));
	uint32_t count = 0;
	qsort(line->new_times, line->new_count, sizeof(v[0]), by_time);
	for (uint32_t i = 0, k = 0; i < line->time_count || k < line->new_count;) {
		bool old = k == line->new_count || (i < line->time_count && line->times[i] < line->new_times[k]);
		int64_t at = old ? line->times[i++] : line->new_times[k++];
		if (!count || at != v[count - 1])
			v[count++] = at;
	}
	line->times = v;
	line->time_count = count;
	line->new_count = 0;
}

/* The index of the first moment after AT; time_count if there is none. The moments must be sorted. */
static uint32_t index_after(const struct sch_line *line, int64_t at_usec)
{
	uint32_t low = 0, high;
	for (high = line->time_count; low < high;) {
		uint32_t middle = low + (high - low) / 2;
		if (line->times[middle] > at_usec)
			high = middle;
		else
			low = middle + 1;
	}
	return low;
}

int64_t sch__line_after(struct sch_line *line, int64_t at_usec)
{
	sort_times(line);
	uint32_t i = index_after(line, at_usec);
	return i < line->time_count ? line->times[i] : 0;
}

const int64_t *sch__line_moments(struct sch_line *line, uint32_t *ret_count)
{
	sort_times(line);
	*ret_count = line->time_count;
	return line->times;
}
