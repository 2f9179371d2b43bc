/* sched/needs/gpus.c: which devices of a node go best together. Pure. */
#include "sched/needs/gpus.h"
#include "sched/record/state.h"

#include <assert.h>

/* A range of nodes without a number of tasks: each node that comes brings its own. */
bool sch__grows(const Mu__JobSpec *spec, const struct sch_want *w)
{
	return w->tasks_follow_nodes ||
	       (!spec->has_ntasks && !w->tasks_by_gpus && spec->nodes_max > spec->nodes_min);
}

/* ---- which devices ---- */

const char *sch__unit_cores(const Mu__GresHave *have, uint32_t unit)
{
	const char *own = unit < have->n_unit ? have->unit[unit]->cores : NULL;
	return own && *own ? own : have->cores;
}

void sch__near_cpus(const struct sch_node *n, const char *cores, struct mu_bits *ret)
{
	struct mu_bits core = {0};
	uint32_t tpc = sch__tpc(n);
	if (cores && *cores && mu_bits_parse(&core, cores, SCH_CPUS_PER_NODE - 1) == 0)
		for (uint32_t c = mu_bits_next(&core, 0); c != UINT32_MAX; c = mu_bits_next(&core, c + 1))
			for (uint32_t t = 0; t < tpc && c * tpc + t < n->row->cpus; t++)
				mu_bits_set(ret, c * tpc + t);
	mu_bits_free(&core);
}

/* The free units of one entry, as a choice is made among them. */
struct choice {
	const Mu__GresHave *have;
	uint32_t count;			       /* free ones */
	uint32_t unit[SCH_UNITS_CHOICE];       /* ascending */
	struct mu_bits near[SCH_UNITS_CHOICE]; /* free CPUs near each */
};

struct merit {
	uint64_t links, near, places, broken;
};

static uint64_t link_from(const Mu__GresHave *have, uint32_t a, uint32_t b)
{
	const Mu__GresUnit *u = have->unit[a];
	uint64_t at = (uint64_t)have->first_index + b;
	return at < u->n_link && u->link[at] > 0 ? (uint64_t)u->link[at] : 0;
}

static uint64_t links(const struct choice *c, uint32_t a, uint32_t b)
{
	uint64_t x = link_from(c->have, c->unit[a], c->unit[b]),
		 y = link_from(c->have, c->unit[b], c->unit[a]);
	return x > y ? x : y;
}

static bool same_place(const struct choice *c, uint32_t a, uint32_t b)
{
	return sch__same(sch__unit_cores(c->have, c->unit[a]), sch__unit_cores(c->have, c->unit[b]));
}

/* Of those not in SET the one with most links to it, then near the seed, then the lowest. */
static uint32_t best_next(const struct choice *c, const struct mu_bits *set, uint32_t seed)
{
	uint32_t best = UINT32_MAX;
	uint64_t best_links = 0;
	bool best_place = false;
	for (uint32_t v = 0; v < c->count; v++) {
		uint64_t sum = 0;
		bool place = same_place(c, seed, v);
		if (mu_bits_test(set, v))
			continue;
		for (uint32_t u = mu_bits_next(set, 0); u != UINT32_MAX; u = mu_bits_next(set, u + 1))
			sum += links(c, u, v);
		if (best != UINT32_MAX && (sum < best_links || (sum == best_links && (best_place || !place))))
			continue;
		best = v;
		best_links = sum;
		best_place = place;
	}
	return best;
}

static struct merit merit_of(const struct choice *c, const struct mu_bits *set, uint64_t cpus)
{
	struct merit m = {0};
	struct mu_bits near = {0};
	for (uint32_t u = mu_bits_next(set, 0); u != UINT32_MAX; u = mu_bits_next(set, u + 1)) {
		bool known = false;
		mu_bits_or(&near, &c->near[u]);
		for (uint32_t v = 0; v < c->count; v++) {
			bool in = mu_bits_test(set, v);
			m.links += in && v < u ? links(c, u, v) : 0;
			m.broken += in || v == u ? 0 : links(c, u, v);
			known = known || (in && v < u && same_place(c, u, v));
		}
		m.places += !known;
	}
	m.near = mu_bits_count(&near);
	m.near = m.near < cpus ? m.near : cpus;
	mu_bits_free(&near);
	return m;
}

static bool is_better(const struct merit *a, const struct merit *b)
{
	if (a->links != b->links)
		return a->links > b->links;
	if (a->near != b->near)
		return a->near > b->near;
	if (a->places != b->places)
		return a->places < b->places;
	return a->broken < b->broken;
}

/* From each free unit a set is grown; of these the best stays, of equals the one from the lowest unit. */
static void choose(const struct choice *c, uint64_t count, uint64_t cpus, struct mu_bits *ret)
{
	struct merit best = {0};
	for (uint32_t seed = 0; seed < c->count; seed++) {
		struct mu_bits set = {0};
		mu_bits_set(&set, seed);
		for (uint64_t k = 1; k < count; k++)
			mu_bits_set(&set, best_next(c, &set, seed));
		struct merit m = merit_of(c, &set, cpus);
		if (seed == 0 || is_better(&m, &best)) {
			best = m;
			mu_bits_free(ret);
			*ret = set;
		} else {
			mu_bits_free(&set);
		}
	}
}

/* False if nothing is known of the units. */
static bool choice_init(struct choice *c, const struct sch_node *n, const struct sch_room *r, uint32_t entry)
{
	*c = (struct choice){.have = n->row->gres[entry]};
	if (!c->have->n_unit || c->have->n_unit != c->have->count || c->have->count > SCH_UNITS_CHOICE)
		return false;
	for (uint32_t u = 0; u < c->have->count; u++)
		if (!mu_bits_test(&r->gres[entry].used, u)) {
			sch__near_cpus(n, sch__unit_cores(c->have, u), &c->near[c->count]);
			mu_bits_andnot(&c->near[c->count], &r->cpu);
			c->unit[c->count++] = u;
		}
	return true;
}

static void choice_done(struct choice *c)
{
	for (uint32_t i = 0; i < c->count; i++)
		mu_bits_free(&c->near[i]);
}

bool sch__units_choose(const struct sch_node *n, const struct sch_room *r, uint32_t entry, uint64_t count,
		       uint64_t cpus, uint32_t *ret)
{
	struct choice c;
	struct mu_bits set = {0};
	if (!count || !choice_init(&c, n, r, entry))
		return false;
	assert(count <= c.count);
	choose(&c, count, cpus, &set);
	for (uint32_t i = mu_bits_next(&set, 0); i != UINT32_MAX; i = mu_bits_next(&set, i + 1))
		*ret++ = c.have->first_index + c.unit[i];
	mu_bits_free(&set);
	choice_done(&c);
	return true;
}

enum mu_trace_cause sch__units_advantage(const struct sch_node *n, const struct sch_room *r, uint32_t entry,
					 uint64_t count, uint64_t cpus)
{
	MU_CLEANUP(mu_bits_free) struct mu_bits chosen = {0};
	MU_CLEANUP(mu_bits_free) struct mu_bits lowest = {0};
	MU_CLEANUP(choice_done) struct choice c = {0};

	if (!choice_init(&c, n, r, entry) || count > c.count)
		return TRACE_GPUS_LOWEST;
	choose(&c, count, cpus, &chosen);
	for (uint32_t i = 0; i < count; i++)
		mu_bits_set(&lowest, i);
	struct merit a = merit_of(&c, &chosen, cpus), b = merit_of(&c, &lowest, cpus);

	if (a.links != b.links)
		return TRACE_GPUS_LINKED;
	if (a.near != b.near)
		return TRACE_GPUS_NEAR_CPUS;
	if (a.places != b.places)
		return TRACE_GPUS_ONE_SOCKET;
	return a.broken != b.broken ? TRACE_GPUS_KEEP_LINKS : TRACE_GPUS_LOWEST;
}
