/* sched/select/company.c: who else is, or is planned to be, on a node: for jobs that share nodes with their own
 * user's jobs only (--exclusive=user, ExclusiveUser), and for partitions that may use only so many CPUs of a
 * node (MaxCPUsPerNode) or of a socket (MaxCPUsPerSocket). Nobody knows which CPUs planned jobs will have: a
 * plan keeps to the sum of the sockets, a start to each of them. */
#include "sched/select/company.h"
#include "sched/select/need.h"
#include "sched/select/place.h"
#include "sched/select/timeline.h"
#include "sched/state/room.h"

bool sch__user_only(const struct sch_job *j, const struct sch_part *p)
{
	return j->shape->user_only || (p && p->row->conf->exclusive_user);
}

static void meet(const struct sch_need *need, const struct sch_job *j, const struct sch_part *p,
		 uint32_t cpus, struct sch_company *ret)
{
	bool stranger = j->who->uid != need->uid;
	ret->part_cpus += p == need->part ? cpus : 0;
	ret->strangers = ret->strangers || stranger;
	ret->owned = ret->owned || (stranger && sch__user_only(j, p));
	ret->block_barred = ret->block_barred ||
			    (need->blocks_guarded && (need->own_blocks || j->shape->own_blocks || sch__has_own_blocks(p)));
}

/* Reservations keep nobody company: only planned jobs do. */
static bool sees(const struct sch_overlay *window, const struct sch_line_span *s)
{
	return s->plan && sch__respects(window->view, s->plan);
}

/* What the partition's jobs hold at one moment. */
static uint32_t part_cpus_at(const struct sch_need *need, const struct sch_overlay *window,
			     const struct sch_node *n, int64_t at)
{
	const struct sch_line *line = window->line;
	uint32_t sum = 0;
	for (const struct sch_line_end *e = line->ends[n->rank]; e; e = e->next)
		sum += sch__end_time(line, e) > at && !e->out && e->part == need->part ? e->use.cpus : 0;
	for (const struct sch_line_span *s = line->spans[n->rank]; s; s = s->next)
		if (s->from_usec <= at && at < s->until_usec && sees(window, s) && s->plan->part == need->part)
			sum += s->use.cpus;
	return sum;
}

static void meet_line(const struct sch_need *need, const struct sch_overlay *window, const struct sch_node *n,
		      struct sch_company *ret)
{
	const struct sch_line *line = window->line;
	int64_t from = window->from_usec, until = window->until_usec;
	for (const struct sch_line_end *e = line->ends[n->rank]; e; e = e->next, ++*line->steps)
		if (sch__end_time(line, e) > from && !e->out)
			meet(need, e->job, e->part, e->use.cpus, ret);
	for (const struct sch_line_span *s = line->spans[n->rank]; s; s = s->next, ++*line->steps)
		if (s->from_usec < until && s->until_usec > from && sees(window, s))
			meet(need, s->plan->job, s->plan->part, 0, ret);
	if (need->cpu_cap == UINT32_MAX && need->socket_cap == UINT32_MAX)
		return;
	ret->part_cpus = part_cpus_at(need, window, n, from);
	/* Within the span more can only be held where a plan begins. */
	for (const struct sch_line_span *s = line->spans[n->rank]; s; s = s->next, ++*line->steps) {
		bool within = s->from_usec > from && s->from_usec < until && sees(window, s);
		uint32_t then = within ? part_cpus_at(need, window, n, s->from_usec) : 0;
		ret->part_cpus = then > ret->part_cpus ? then : ret->part_cpus;
	}
}

static void meet_on(const struct sch_need *need, const struct sch_overlay *o, const struct sch_node *n,
		    struct sch_company *ret)
{
	*ret = (struct sch_company){0};
	if (o->line)
		meet_line(need, o, n, ret);
	for (uint32_t i = 0; i < n->hold_count; i++) {
		struct sch_job *j = n->hold[i].job;
		const struct sch_alloc *a = sch__alloc_on(j, n->hold[i].attempt, n);
		if (o->line && !(a && a->lost)) /* The line has only what will end at a known time. */
			continue;
		if (j != o->absent && (!a || !a->parked))
			meet(need, j, sch__part(o->st, sch__text(j->partition)), a ? a->cpus : 0, ret);
	}
	for (const struct sch_guest *g = o->guest && !o->line ? o->guest[n->rank] : NULL; g; g = g->next)
		meet(need, g->job, g->part, g->cpus, ret);
}

void sch__company(const struct sch_need *need, const struct sch_overlay *o, const struct sch_node *n,
		  struct sch_company *ret)
{
	const struct sch_topology *t = need->topology;
	meet_on(need, o, n, ret);
	if (!need->blocks_guarded || t->leaf[n->rank] > t->switch_count) {
		ret->block_barred = false;
		return;
	}
	/* What a node that is out of service still holds keeps nobody from the rest of its block. */
	const struct mu_bits *block = &t->switches[t->leaf[n->rank] - 1].nodes;
	for (uint32_t r = mu_bits_next(block, 0); r != UINT32_MAX && !ret->block_barred; r = mu_bits_next(block, r + 1)) {
		struct sch_company other;
		if (r == n->rank || o->st->by_rank[r]->row->base_state == NODE_DOWN)
			continue;
		meet_on(need, o, o->st->by_rank[r], &other);
		ret->block_barred = other.block_barred;
	}
}

void sch__guest_add(struct sch_overlay *o, const struct sch_node *n, const struct sch_job *j,
		    const struct sch_part *p, const struct mu_bits *cpu, struct mu_arena *arena)
{
	if (!o->guest)
		o->guest = mu_arena_alloc(arena, (o->st->node_count + 1) * sizeof(o->guest[0]));
	struct sch_guest *g = mu_arena_alloc(arena, sizeof(*g));
	*g = (struct sch_guest){
	    .next = o->guest[n->rank], .job = j, .part = p, .cpus = mu_bits_count(cpu), .cpu = cpu};
	o->guest[n->rank] = g;
}

bool sch__welcome(const struct sch_need *need, const struct sch_company *c)
{
	return !c->owned && !c->block_barred && !(need->user_only && c->strangers);
}

/* ---- sockets ---- */

/* CPUs of N that jobs of NEED's partition have now. */
static void part_has(const struct sch_need *need, const struct sch_overlay *o, const struct sch_node *n,
		     struct mu_bits *ret)
{
	for (uint32_t i = 0; i < n->hold_count; i++) {
		const struct sch_job *j = n->hold[i].job;
		const struct sch_alloc *a = sch__alloc_on(n->hold[i].job, n->hold[i].attempt, n);
		if (a && !a->parked && sch__part(o->st, sch__text(j->partition)) == need->part)
			mu_bits_or(ret, &a->cpu);
	}
	for (const struct sch_guest *g = o->guest ? o->guest[n->rank] : NULL; g; g = g->next)
		if (g->part == need->part)
			mu_bits_or(ret, g->cpu);
}

static uint32_t count_from(const struct mu_bits *cpu, uint32_t from, uint32_t count)
{
	uint32_t sum = 0;
	for (uint32_t b = 0; b < count; b++)
		sum += mu_bits_test(cpu, from + b);
	return sum;
}

bool sch__sockets_keep(const struct sch_need *need, const struct sch_overlay *o, const struct sch_node *n,
		       const struct mu_bits *cpu)
{
	uint32_t each = sch__socket_cpus(n);
	struct mu_bits has = {0};
	bool ok = true;
	if (need->socket_cap >= each)
		return true;
	part_has(need, o, n, &has);
	mu_bits_or(&has, cpu);
	for (uint32_t b = 0; b < n->row->cpus && ok; b += each)
		ok = count_from(&has, b, each) <= need->socket_cap;
	mu_bits_free(&has);
	return ok;
}

/* What is taken of N now, with as many more CPUs of each socket as NEED's partition must leave. */
static void open_sockets(const struct sch_need *need, const struct sch_overlay *o, const struct sch_node *n,
			 struct sch_room *ret)
{
	const struct sch_room *r = sch__overlay_see(o, n);
	uint32_t each = sch__socket_cpus(n), step = sch__step_of(need, n), left = 0;
	struct mu_bits has = {0};
	*ret = *r;
	ret->cpu = ret->veil = (struct mu_bits){0};
	mu_bits_copy(&ret->cpu, &r->cpu);
	mu_bits_copy(&ret->veil, &r->veil);
	part_has(need, o, n, &has);
	mu_bits_and(&has, &r->cpu); /* Those of jobs that give way are free. */
	for (uint32_t b = 0; b + step <= n->row->cpus; b += step) {
		if (b % each == 0) {
			uint32_t had = count_from(&has, b, each);
			left = need->socket_cap > had ? need->socket_cap - had : 0;
		}
		if (count_from(&r->cpu, b, step))
			continue;
		for (uint32_t t = 0; left < step && t < step; t++) {
			mu_bits_set(&ret->cpu, b + t);
			mu_bits_set(&ret->veil, b + t);
		}
		left -= left < step ? 0 : step;
	}
	sch__room_recount(ret, n);
	mu_bits_free(&has);
}

static void close_sockets(struct sch_room *r)
{
	mu_bits_free(&r->cpu);
	mu_bits_free(&r->veil);
}

static bool by_sockets(const struct sch_need *need, const struct sch_node *n)
{
	return need->socket_cap < sch__socket_cpus(n) && !need->exclusive;
}

Mu__AllocNode *sch__cut_in(const struct sch_need *need, const struct sch_overlay *o,
			   const struct sch_pick *pick, struct mu_arena *arena)
{
	struct sch_room open;
	if (!by_sockets(need, pick->node))
		return sch__cut(need, pick, sch__overlay_see(o, pick->node), arena);
	open_sockets(need, o, pick->node, &open);
	Mu__AllocNode *row = sch__cut(need, pick, &open, arena);
	close_sockets(&open);
	return row;
}

/* ---- both ---- */

static bool is_above_socket_cap(const struct sch_need *need, const struct sch_overlay *o, const struct sch_node *n)
{
	uint32_t each = sch__socket_cpus(n);
	struct mu_bits has = {0};
	bool is_above = false;
	part_has(need, o, n, &has);
	mu_bits_and(&has, &sch__overlay_see(o, n)->cpu); /* Those of jobs that give way are free. */
	for (uint32_t b = 0; b < n->row->cpus && !is_above; b += each)
		is_above = count_from(&has, b, each) > need->socket_cap;
	mu_bits_free(&has);
	return is_above;
}

/* Lowers what P could have to what the sockets leave now. */
static void keep_to_sockets(const struct sch_need *need, const struct sch_overlay *o, struct sch_pick *p)
{
	struct sch_room open;
	/* After the cap was lowered, no job of the partition may start on a node with a socket above it. */
	if (is_above_socket_cap(need, o, p->node)) {
		*p = (struct sch_pick){.node = p->node};
		return;
	}
	open_sockets(need, o, p->node, &open);
	struct sch_pick now = sch__fit(need, p->node, &open);
	close_sockets(&open);
	p->tasks = now.tasks < p->tasks ? now.tasks : p->tasks;
	p->gpus = now.gpus < p->gpus ? now.gpus : p->gpus;
}

struct sch_pick sch__fit_in(const struct sch_need *need, const struct sch_overlay *o, struct sch_node *n)
{
	struct sch_company c;
	struct sch_overlay sharing;
	if (o->line && need->share_full > 1) {
		sharing = *o;
		sharing.share = (struct sch_share_look){need->part->row->conf->name, need->share, need->share_full,
							o->cpus ? o->cpus : sch__use_most(need, n)};
		o = &sharing;
	}
	if (!need->careful)
		return sch__fit(need, n, sch__overlay_see(o, n));
	sch__company(need, o, n, &c);
	if (!sch__welcome(need, &c))
		return (struct sch_pick){.node = n};
	struct sch_need rest = *need;
	rest.cpu_cap = sch__cpu_cap(need, n, c.part_cpus);
	rest.socket_cap = UINT32_MAX;
	struct sch_pick p = sch__fit(&rest, n, sch__overlay_see(o, n));
	if (p.tasks && by_sockets(need, n) && (!o->line || o->from_usec <= o->line->now_usec))
		keep_to_sockets(need, o->line ? o->line->rooms : o, &p);
	return p;
}
