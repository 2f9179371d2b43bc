/* sched/select/timeline.c: what will be free when. A line is made for one slice from State: what is taken now, the
 * moments at which running jobs reach their limits (timeline_cache.h), and the places of planned jobs. It answers:
 * what is the most that is taken of a node within a span of time, and when does a job first find its places.
 *
 * A job that is ending, or is past its limit, gives its places back "right after now": a plan may count on
 * them, a start may not. */
#include "sched/gres/gpu_shares.h"
#include "proto/base/map_walk.h"
#include "sched/select/gpu_select.h"
#include "sched/select/place.h"
#include "sched/select/share_timeline.h"
#include "sched/select/timeline.h"
#include "sched/state/het_lookup.h"
#include "sched/state/licence.h"
#include "sched/state/plan.h"
#include "sched/state/queue.h"
#include "sched/state/recovery.h"
#include "sched/state/resv.h"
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

static struct sch_line_end *add_end(struct sch_line *line, struct sch_line_end *e, const struct sch_node *n,
				    int64_t at)
{
	e->at_usec = at > line->now_usec ? at : line->now_usec + 1;
	e->next = line->ends[n->rank];
	line->ends[n->rank] = e;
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
	for (struct sch_line_end *e = sch__line_own_ends(line, n); e; e = e->next, ++*line->steps)
		if (e->job == j)
			e->out = out;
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
	}
	add_time(line, e->at_usec);
}

/* ---- licences ---- */

/* A job that is past its limit has its licenses until it is gone. */
static void running_licenses(struct sch_line *line)
{
	struct mu_map_walk walk;
	uint64_t end = 0;
	if (!line->st->lics.count)
		return;
	mu_map_walk_from_u64(&walk, &line->st->running, 0);
	for (const struct sch_job *j; (j = mu_map_walk_next_u64(&walk, &end));)
		sch__line_lic(line, j, 0, (int64_t)end > line->now_usec ? (int64_t)end : line->now_usec + 1, false);
}

void sch__line_lic(struct sch_line *line, const struct sch_job *j, int64_t from_usec, int64_t until_usec,
		   bool plan)
{
	if (!j->licenses)
		return;
	struct sch_line_lic *l = mu_arena_alloc(line->arena, sizeof(*l));
	*l = (struct sch_line_lic){
	    .next = line->lic, .job = j, .from_usec = from_usec, .until_usec = until_usec, .plan = plan};
	line->lic = l;
}

struct lic_span {
	struct sch_line *line;
	int64_t from, until;
};

/* Whether J resumes and keeps its licenses from the job that looks (sched/fault/resume.h). */
static bool keeps_licenses(const struct lic_span *s, const struct sch_job *j)
{
	return j->run && j->run->recovery.keep_until_usec > s->from && !sch__het_same(j, s->line->me);
}

/* What suspended jobs have is never given back; of plans all that touch the span count. */
static uint64_t lic_taken(void *arg, const struct sch_lic_ask *ask)
{
	struct lic_span *s = arg;
	const struct sch_line *line = s->line;
	const struct sch_lic *lic = mu_map_get(&line->st->lics, ask->name, ask->len);
	uint64_t used = lic ? lic->used : 0;
	for (const struct sch_job *j = sch__keeper_next(line->st, NULL); j; j = sch__keeper_next(line->st, j))
		used += keeps_licenses(s, j) ? sch__lic_of(j, ask) : 0;
	for (const struct sch_line_lic *l = line->lic; l; l = l->next, ++*line->steps) {
		if (l->dead || keeps_licenses(s, l->job))
			continue;
		bool theirs = line->no_spans || (sch__het_same(l->job, line->me) && !line->siblings) ||
			      sch__outranks(line->st, line->me, l->job) ||
			      (line->above_only && line->me && sch__behind(line->st, l->job, line->me));
		uint32_t has = sch__lic_of(l->job, ask);
		if (!l->plan && l->from_usec) /* Started within the pass. */
			used += l->until_usec > s->from ? has : 0;
		else if (!l->plan)
			used -= l->until_usec > s->from || used < has ? 0 : has;
		else if (!theirs && l->from_usec < s->until && l->until_usec > s->from)
			used += has;
	}
	return used;
}

bool sch__line_licences(struct sch_line *line, int64_t from_usec, int64_t until_usec)
{
	struct lic_span s = {line, from_usec, until_usec};
	return !line->licenses ||
	       sch__lic_fits(line->st, line->licenses, line->in, from_usec, until_usec, lic_taken, &s);
}

/* Whether a job that takes no devices uses the same of both nodes. */
static bool same_use(const struct sch_pick *a, const struct sch_pick *b)
{
	return a->tasks == b->tasks && a->node->class == b->node->class && !a->node->sharing;
}

void sch__line_plan(struct sch_line *line, const struct sch_job *j, const struct sch_need *need,
		    int64_t from_usec, int64_t until_usec, struct sch_pick *pick, uint32_t count)
{
	line->me = NULL;
	line->above_only = line->claims_only = line->no_spans = line->siblings = false;
	/* What else is on the node only decides which devices the job gets. */
	bool devices = need->shape->ask_count || need->shape->task_ask_count || need->shape->job_gpus;
	struct sch_line_span *s = mu_arena_alloc(line->arena, count * sizeof(*s));
	for (uint32_t i = 0; i < count; i++, s++) {
		const struct sch_node *n = pick[i].node;
		bool look = devices || (need->exclusive && n->sharing);
		if (i && !devices && !need->exclusive && same_use(&pick[i - 1], &pick[i]))
			s->use = s[-1].use;
		else
			sch__use(need, &pick[i], look ? sch__line_room(line, n, from_usec, until_usec) : &n->room,
				 line->arena, &s->use);
		pick[i].gpu_set = s->use.load ? sch__gpu_set(n, s->use.load) : 0;
		s->job = j;
		s->from_usec = from_usec;
		s->until_usec = until_usec;
		s->next = line->spans[n->rank];
		line->spans[n->rank] = s;
		line->sharing = line->sharing || s->use.share;
		++*line->steps;
	}
	line->span_count += count;
	sch__line_lic(line, j, from_usec, until_usec, true);
	add_time(line, until_usec);
}

void sch__line_unplan(struct sch_line *line, const struct sch_job *j, const struct sch_pick *pick,
		      uint32_t count)
{
	for (uint32_t i = 0; i < count; i++)
		for (struct sch_line_span *s = line->spans[pick[i].node->rank]; s; s = s->next)
			s->dead = s->dead || s->job == j;
	for (struct sch_line_lic *l = line->lic; l; l = l->next)
		l->dead = l->dead || (l->plan && l->job == j);
}

/* A plan whose moment has come but whose nodes have not: it stays where it was promised. */
static void standing_plan(struct sch_line *line, const struct sch_job *j, struct sch_pick *pick)
{
	const struct sch_part *p = sch__first_part(line->st, j);
	uint32_t count = p && sch__waits(line->st, j) ? sch__cached_plan(line->st, j, line->arena, pick) : 0;
	if (!count)
		return;
	struct sch_need need;
	int64_t from = j->plan_start_usec, until = from + sch__length(sch__job_limit_in(j, p));
	sch__need(line->st, j->shape, p, j->who->uid, &need);
	if (from <= line->now_usec)
		from = line->now_usec + 1;
	sch__line_plan(line, j, &need, from, until > from ? until : from + 1, pick, count);
}

/* What a reservation keeps on one node at one of its times. */
static void resv_span(struct sch_line *line, const struct sch_resv *r, const struct sch_node *n,
		      uint32_t cpus, bool whole, int64_t from, int64_t until)
{
	struct sch_line_span *s = mu_arena_alloc(line->arena, sizeof(*s));
	s->resv = r;
	s->from_usec = from;
	s->until_usec = until;
	s->use.cpus = cpus;
	s->use.cores = (cpus + sch__tpc(n) - 1) / sch__tpc(n);
	s->use.exclusive = whole;
	s->use.gres = mu_arena_alloc(line->arena, (n->row->n_gres + 1) * sizeof(s->use.gres[0]));
	s->next = line->spans[n->rank];
	line->spans[n->rank] = s;
	line->span_count++;
	++*line->steps;
}

static void reservations(struct sch_line *line)
{
	const struct sch_state *st = line->st;
	int64_t from, until;
	for (const struct sch_resv *r = sch__resv_next(st, NULL); r; r = sch__resv_next(st, r))
		for (uint32_t k = 0;
		     k < SCH_RESV_LINE_TIMES && sch__resv_time(r, line->now_usec, k, &from, &until); k++) {
			if (until <= line->now_usec)
				continue;
			add_time(line, until);
			for (uint32_t i = 0; i < r->part_count; i++)
				resv_span(line, r, r->part[i].node, r->part[i].cpus, false, from, until);
			for (uint32_t n = r->part_count ? UINT32_MAX : mu_bits_next(&r->nodes, 0);
			     n != UINT32_MAX; n = mu_bits_next(&r->nodes, n + 1))
				resv_span(line, r, st->by_rank[n], 0, true, from, until);
		}
}

static void sort_plans(const struct sch_state *st, struct sch_job **v, uint32_t count)
{
	for (uint32_t gap = count / 2; gap > 0; gap /= 2)
		for (uint32_t i = gap; i < count; i++)
			for (uint32_t k = i; k >= gap && sch__behind(st, v[k - gap], v[k]); k -= gap) {
				struct sch_job *swap = v[k];
				v[k] = v[k - gap];
				v[k - gap] = swap;
			}
}

static void standing_plans(struct sch_line *line)
{
	const struct sch_state *st = line->st;
	struct sch_job **v = mu_arena_alloc(line->arena, (st->plans.count + 1) * sizeof(v[0]));
	struct sch_pick *pick = mu_arena_alloc(line->arena, (st->node_count + 1) * sizeof(pick[0]));
	uint32_t count = 0;
	uint64_t id = 0;
	for (struct sch_job *j = mu_map_next_u64(&st->plans, 0, &id); j;
	     j = mu_map_next_u64(&st->plans, id + 1, &id))
		v[count++] = j;
	sort_plans(st, v, count);
	for (uint32_t i = 0; i < count; i++)
		standing_plan(line, v[i], pick);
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
	add_time(line, line->now_usec + 1);
	running_licenses(line);
	reservations(line);
	standing_plans(line);
}

/* ---- one node ---- */

bool sch__line_sees(const struct sch_line *line, const struct sch_line_span *s, const struct sch_node *n)
{
	if (s->resv) { /* Whole nodes are asked of the mask where the moment is now; so are CPUs. */
		const struct sch_resv *in = line->in;
		if (line->no_spans || s->resv == in || (line->veiled && s->resv->part_count))
			return false;
		return !(in && sch__resv_flag(in, RESV_FLAG_MAINT | RESV_FLAG_OVERLAP) &&
			 mu_bits_test(&in->nodes, n->rank));
	}
	if (line->no_spans || s->dead)
		return false;
	if (line->me && sch__het_same(s->job, line->me))
		return line->siblings;
	if (s->job->plan_claim)
		return true;
	if (!line->me_in && sch__outranks(line->st, line->me, s->job))
		return false;
	return !line->claims_only && (!line->above_only || !sch__behind_in(line->st, s->job, line->me, line->me_in));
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

/* Everything that changes on one node, in order of time, what is given back first. */
struct sch_line_delta {
	int64_t at_usec;
	const struct sch_use *use;
	const struct sch_line_span *span; /* NULL: of a running job */
	const struct sch_line_end *end;
	bool take;
};

static int by_moment(const void *a, const void *b)
{
	const struct sch_line_delta *x = a, *y = b;
	if (x->at_usec != y->at_usec)
		return x->at_usec < y->at_usec ? -1 : 1;
	return (int)x->take - (int)y->take;
}

/* Most nodes have only a few, for which insertion is several times faster than qsort. */
static void sort_deltas(struct sch_line_delta *v, uint32_t count)
{
	enum { FEW = 24 };
	if (count > FEW) {
		qsort(v, count, sizeof(v[0]), by_moment);
		return;
	}
	for (uint32_t i = 1; i < count; i++) {
		struct sch_line_delta next = v[i];
		uint32_t k = i;
		for (; k > 0 && by_moment(&v[k - 1], &next) > 0; k--)
			v[k] = v[k - 1];
		v[k] = next;
	}
}

static const struct sch_line_order *order_of(struct sch_line *line, const struct sch_node *n)
{
	struct sch_line_order *o = &line->order[n->rank];
	uint32_t count = 0;
	if (o->ends == line->ends[n->rank] && o->spans == line->spans[n->rank])
		return o;
	bool first = !o->v;
	o->ends = line->ends[n->rank];
	o->spans = line->spans[n->rank];
	for (const struct sch_line_end *e = o->ends; e; e = e->next)
		count++;
	for (const struct sch_line_span *s = o->spans; s; s = s->next)
		count += 2;
	if (count > o->cap) {
		o->cap = first ? count : 2 * count;
		o->v = mu_arena_alloc(line->arena, o->cap * sizeof(o->v[0]));
	}
	o->count = 0;
	for (const struct sch_line_end *e = o->ends; e; e = e->next)
		o->v[o->count++] = (struct sch_line_delta){sch__end_time(line, e), &e->use, NULL, e, false};
	for (const struct sch_line_span *s = o->spans; s; s = s->next) {
		o->v[o->count++] = (struct sch_line_delta){s->from_usec, &s->use, s, NULL, true};
		o->v[o->count++] = (struct sch_line_delta){s->until_usec, &s->use, s, NULL, false};
	}
	sort_deltas(o->v, o->count);
	*line->steps += o->count;
	if (first && line->setup_steps)
		*line->setup_steps += o->count;
	return o;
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

static bool counts(const struct sch_line *line, const struct sch_line_delta *d, const struct sch_node *n)
{
	return d->span ? sch__line_sees(line, d->span, n) : !d->end->out;
}

const struct sch_room *sch__line_room(struct sch_line *line, const struct sch_node *n, int64_t from_usec,
				      int64_t until_usec)
{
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
	if (!line->spans[n->rank] ||
	    line->no_spans) { /* Most nodes: nothing is taken later, all only comes free. */
		copy_room(&line->peak, base, n);
		sch__share_apart(n, base, &line->peak);
		const struct sch_line_end *e = from_usec > line->now_usec ? line->ends[n->rank] : NULL;
		for (; sch__any_end_by(e, from_usec); e = e->next, ++*line->steps)
			if (e->at_usec <= from_usec && !e->out)
				give(&line->peak, n, &e->use);
		if (base->stack)
			sch__share_at(line, n, base, from_usec, &line->peak);
		return &line->peak;
	}
	const struct sch_line_order *o = order_of(line, n);
	copy_room(&at, base, n);
	sch__share_apart(n, base, &at);
	for (; i < o->count && o->v[i].at_usec <= from_usec; i++)
		if (counts(line, &o->v[i], n))
			apply(&at, n, &o->v[i], &exclusive);
	copy_room(&line->peak, &at, n);
	if (sharing)
		sch__share_at(line, n, base, from_usec, &line->peak);
	/* Within the span more can only be taken where a plan begins. */
	while (i < o->count && o->v[i].at_usec < until_usec) {
		int64_t moment = o->v[i].at_usec;
		bool more = false;
		for (; i < o->count && o->v[i].at_usec == moment; i++) {
			if (!counts(line, &o->v[i], n))
				continue;
			apply(&at, n, &o->v[i], &exclusive);
			more = more || o->v[i].take;
		}
		if (!more)
			continue;
		struct sch_room then = at;
		if (sharing)
			sch__share_at(line, n, base, moment, &then);
		raise_to(&line->peak, n, &then);
	}
	*line->steps += i;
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

/* Merges into a new array, because profiles refer to the old one. */
static void sort_times(struct sch_line *line)
{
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

/* ---- free CPUs over time ---- */

/* Neighbouring nodes mostly change at the same moments: the index of each is remembered by its position in the
 * node's list. */
enum { REMEMBERED_MOMENTS = 32 };
struct profile_sum {
	int64_t *change; /* by index of the moment */
	int64_t at_usec[REMEMBERED_MOMENTS];
	uint32_t index[REMEMBERED_MOMENTS];
	const struct sch_job *planned[REMEMBERED_MOMENTS];
	bool seen[REMEMBERED_MOMENTS];
};

static bool in_profile(const struct sch_line *line, const struct sch_line_delta *d, const struct sch_node *n,
		       struct profile_sum *sum, uint32_t slot)
{
	if (d->use->share || !d->span)
		return !d->use->share && !d->end->out;
	if (d->span->resv || d->span->dead)
		return false;
	if (sum->planned[slot] != d->span->job) {
		sum->planned[slot] = d->span->job;
		sum->seen[slot] = sch__line_sees(line, d->span, n);
	}
	return sum->seen[slot];
}

/* Shared and reserved CPUs count as free. */
static void add_free_changes(struct sch_line *line, const struct sch_node *n, struct profile_sum *sum)
{
	const struct sch_room *base = line->rooms->room[n->rank] ? line->rooms->room[n->rank] : &n->room;
	int64_t left = (int64_t)n->cpu_end + n->spec_cpus - (base->stack ? 0 : base->cpus), counted = left > 0 ? left : 0;
	sum->change[0] += counted;
	if (base->stack)
		return;
	const struct sch_line_order *o = order_of(line, n);
	*line->steps += 1 + o->count / SCH_PASSED_PER_STEP;
	for (uint32_t i = 0; i < o->count; i++) {
		const struct sch_line_delta *d = &o->v[i];
		uint32_t slot = i % REMEMBERED_MOMENTS;
		if (!in_profile(line, d, n, sum, slot))
			continue;
		if (sum->at_usec[slot] != d->at_usec) {
			sum->at_usec[slot] = d->at_usec;
			sum->index[slot] = index_after(line, d->at_usec - 1);
		}
		left += d->take ? -(int64_t)d->use->cpus : d->use->cpus;
		int64_t now_free = left > 0 ? left : 0; /* Plans may overlap until the next cycle moves them. */
		sum->change[sum->index[slot]] += now_free - counted;
		counted = now_free;
	}
}

enum { PREFETCH_NODES = 8 };

/* Without the attribute, GCC may drop calls to a function that only prefetches. */
__attribute__((always_inline)) static inline void prefetch_node(const struct sch_line *line, uint32_t rank)
{
	const struct sch_node *n = line->st->by_rank[rank];
	__builtin_prefetch(&n->rank);
	__builtin_prefetch(&n->room.cpus);
	__builtin_prefetch(&n->room.stack);
	if (line->ends[rank]) {
		__builtin_prefetch(line->ends[rank]);
		__builtin_prefetch(&line->ends[rank]->use.share);
	}
}

struct sch_cpu_profile sch__line_profile(struct sch_line *line, const struct mu_bits *nodes)
{
	sort_times(line);
	uint32_t count = line->time_count;
	struct profile_sum sum = {.change = mu_arena_alloc(line->arena, (count + 1) * sizeof(int64_t))};
	for (uint32_t r = mu_bits_next(nodes, 0); r != UINT32_MAX; r = mu_bits_next(nodes, r + 1)) {
		if (r + PREFETCH_NODES < line->st->node_count)
			prefetch_node(line, r + PREFETCH_NODES);
		if (mu_bits_test(&line->st->usable, r))
			add_free_changes(line, line->st->by_rank[r], &sum);
	}
	for (uint32_t i = 1; i < count; i++)
		sum.change[i] += sum.change[i - 1];
	return (struct sch_cpu_profile){line->times, sum.change, count};
}

uint32_t sch__profile_fit(const struct sch_cpu_profile *profile, uint32_t from, uint64_t cpus, int64_t length_usec)
{
	for (uint32_t i = from; i < profile->count; i++) {
		if (i > from && profile->at_usec[i] - profile->at_usec[from] >= length_usec)
			break;
		if ((uint64_t)profile->free_cpus[i] < cpus)
			from = i + 1;
	}
	return from;
}

uint64_t sch__least_cpus(const struct sch_shape *shape)
{
	uint64_t tasks = shape->ntasks > shape->nodes_min ? shape->ntasks : shape->nodes_min;
	return shape->overcommit ? shape->nodes_min : tasks * shape->cpus_per_task;
}
