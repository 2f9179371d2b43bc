/* sched/select/share_timeline.c: oversubscribed CPUs on the resource timeline. */
#include "sched/select/share_timeline.h"
#include "sched/state/share.h"
#include "sched/select/timeline.h"

struct sch_share_look sch__share_look_held(const struct sch_state *st, const struct sch_alloc *a)
{
	uint32_t most = a->share ? sch__share_most_in(st, a->share) : 1;
	return (struct sch_share_look){a->share, most, most, a->cpus};
}

void sch__share_apart(const struct sch_node *n, const struct sch_room *base, struct sch_room *ret)
{
	for (const struct sch_stack *s = base->stack; s; s = s->next) {
		uint32_t cpus = mu_bits_count(&s->level[0]), cores = (cpus + n->tpc - 1) / n->tpc;
		ret->cpus -= cpus;
		ret->cores = ret->cores > cores ? ret->cores - cores : 0;
	}
}

/* What sharing jobs have of one node at one moment. */
struct moment {
	const uint16_t *own;   /* by CPU: how many of the looker's kind have it */
	uint32_t cpus;	       /* of the node */
	uint32_t others;       /* CPUs of sharing jobs of other partitions */
	uint32_t own_any;      /* CPUs that any of its kind has */
	uint32_t planned;      /* jobs of its kind that are planned then */
	uint64_t planned_cpus; /* theirs together */
	bool strangers;	       /* jobs of another kind are planned then */
};

/* How many CPUs can have MOST jobs when COUNT jobs with CPUS together come, each of which has a CPU once. */
enum { DEEP = 32 };

static uint32_t full_at_worst(const struct moment *m, uint32_t most, uint32_t count, uint64_t cpus)
{
	uint32_t missing[DEEP + 1] = {0}, full = 0;
	for (uint32_t b = 0; b < m->cpus; b++) {
		uint32_t d = most > m->own[b] ? most - m->own[b] : 0;
		full += d == 0;
		if (d > 0 && d <= count)
			missing[d < DEEP ? d : DEEP]++;
	}
	for (uint32_t d = 1; d <= DEEP; d++) { /* What is nearest to it is full first. */
		uint64_t more = cpus / d < missing[d] ? cpus / d : missing[d];
		full += (uint32_t)more;
		cpus -= more * d;
	}
	return full;
}

static void count_stacks(const struct sch_overlay *window, const struct sch_node *n,
			 const struct sch_room *base, int64_t at, uint16_t *own, uint16_t *others)
{
	for (const struct sch_stack *s = base->stack; s; s = s->next) {
		uint16_t *v = window->share.part && strcmp(s->part, window->share.part) == 0 ? own : others;
		for (uint32_t k = 0; k < s->levels; k++)
			for (uint32_t b = mu_bits_next(&s->level[k], 0); b != UINT32_MAX;
			     b = mu_bits_next(&s->level[k], b + 1))
				v[b]++;
	}
	for (const struct sch_line_end *e = window->line->ends[n->rank]; e;
	     e = e->next, ++*window->line->steps) {
		const struct mu_bits *cpu = e->use.share_cpu;
		if (!e->use.share || !cpu || sch__end_time(window->line, e) > at || e->out)
			continue;
		uint16_t *v =
		    window->share.part && strcmp(e->use.share, window->share.part) == 0 ? own : others;
		for (uint32_t b = mu_bits_next(cpu, 0); b != UINT32_MAX; b = mu_bits_next(cpu, b + 1)) {
			assert(v[b] > 0);
			v[b]--;
		}
	}
	for (uint32_t b = mu_bits_next(&base->veil, 0); b != UINT32_MAX; b = mu_bits_next(&base->veil, b + 1))
		own[b] = own[b] ? UINT16_MAX : 0;
}

static bool stands(const struct sch_overlay *window, const struct sch_line_span *s, const struct sch_node *n,
		   int64_t at)
{
	++*window->line->steps;
	return s->from_usec <= at && at < s->until_usec && sch__line_sees(window->view, s, n);
}

static void count_plans(const struct sch_overlay *window, const struct sch_node *n, int64_t at,
			struct moment *m)
{
	for (const struct sch_line_span *s = window->line->spans[n->rank]; s; s = s->next) {
		if (!stands(window, s, n, at))
			continue;
		if (!s->use.share || !window->share.part || strcmp(s->use.share, window->share.part) != 0) {
			m->strangers = m->strangers || s->use.cpus;
			m->others += s->use.share ? s->use.cpus : 0;
			continue;
		}
		m->planned++;
		m->planned_cpus += s->use.cpus;
	}
}

/* Whoever looks may come to lie on any CPUs: have those planned of its kind enough all the same? */
static bool planned_keep(const struct sch_overlay *window, const struct sch_node *n, int64_t at,
			 const struct moment *m, uint32_t taken)
{
	uint32_t more = window->share.cpus < m->cpus ? window->share.cpus : m->cpus;
	for (const struct sch_line_span *s = window->line->spans[n->rank]; s && m->planned; s = s->next) {
		if (!stands(window, s, n, at) || !s->use.share ||
		    strcmp(s->use.share, window->share.part) != 0)
			continue;
		uint64_t full =
		    full_at_worst(m, window->share.full, m->planned, m->planned_cpus - s->use.cpus + more);
		if (taken + full + s->use.cpus > n->cpu_end)
			return false;
	}
	return true;
}

void sch__share_at(const struct sch_overlay *window, const struct sch_node *n, const struct sch_room *base,
		   int64_t at_usec, struct sch_room *ret)
{
	uint32_t cpus = n->row->cpus, taken;
	if (window->line->times_cap < cpus) {
		window->line->share_times = mu_arena_alloc(window->line->arena, 2 * cpus * sizeof(uint16_t));
		window->line->times_cap = cpus;
	}
	uint16_t *own = window->line->share_times, *others = own + cpus;
	memset(own, 0, 2 * cpus * sizeof(uint16_t));
	struct moment m = {.own = own, .cpus = cpus};
	*window->line->steps += cpus / SCH_CPUS_PER_STEP;
	count_stacks(window, n, base, at_usec, own, others);
	count_plans(window, n, at_usec, &m);
	for (uint32_t b = 0; b < cpus; b++) {
		m.others += others[b] > 0;
		m.own_any += own[b] > 0;
	}
	taken = m.others;
	if (!window->share.part || m.strangers) /* It might have them, and they might not be theirs then. */
		taken += m.own_any + (uint32_t)m.planned_cpus;
	else
		taken += full_at_worst(&m, window->share.most, m.planned, m.planned_cpus);
	if (window->share.part && !planned_keep(window, n, at_usec, &m, ret->cpus + m.others))
		taken = cpus;
	ret->cpus += taken;
	ret->cores += (taken + n->tpc - 1) / n->tpc;
}
