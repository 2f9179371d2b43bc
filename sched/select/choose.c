/* sched/select/choose.c: which nodes a job gets, of those with room. By default the first ones in order of
 * configuration that do, the roomiest where the first would be too many; the emptiest, the evenest,
 * neighbours, or those below the fewest switches where the job or the configuration says so. Weights limit the
 * candidates of each of these ways (weights.h). Nothing here depends on time or on other jobs: only on what the
 * overlay says is taken. */
#include "sched/gres/gpu_index.h"
#include "sched/select/blocks.h"
#include "sched/select/awake.h"
#include "sched/select/choose.h"
#include "sched/select/company.h"
#include "sched/select/divide.h"
#include "sched/select/gpu_types.h"
#include "sched/select/gres_totals.h"
#include "sched/select/pack.h"
#include "sched/select/place.h"
#include "sched/select/weights.h"
#include "sched/needs/features.h"
#include "sched/record/state.h"
#include "sched/state/service.h"
#include "sched/state/suspects.h"

#include <assert.h>
#include <stdlib.h>

struct search {
	const struct sch_need *need;
	const struct sch_overlay *o;
	const struct mu_bits *candidates, *required;
	uint64_t *steps;
	struct sch_goal goal;
	struct sch_pick *pick;
	uint32_t count, fixed; /* fixed: the first ones that cannot be given up */
	uint32_t passed;       /* nodes that were told by their CPUs alone */
	uint64_t tasks, gpus;
	bool constrained;     /* --constraint applies */
	uint32_t first_below; /* it takes the candidates below this rank before it chooses others */
	uint32_t lighter;     /* of the fixed nodes, the last so many were taken for that */
	bool is_lightest;     /* no lighter node could hold the job */
};

static uint32_t least(uint32_t a, uint32_t b)
{
	return a < b ? a : b;
}

static struct sch_goal goal_of(const struct sch_need *need)
{
	const struct sch_shape *s = need->shape;
	struct sch_goal g = {.tasks = s->ntasks > s->nodes_min ? s->ntasks : s->nodes_min,
			 .gpus = s->job_gpus,
			 .min = s->nodes_min,
			 .max = s->nodes_max ? s->nodes_max : UINT32_MAX};
	if (g.min < need->min_nodes) {
		g.min = need->min_nodes;
		g.tasks = g.tasks > g.min ? g.tasks : g.min;
	}
	if (need->max_nodes && g.max > need->max_nodes)
		g.max = need->max_nodes > g.min ? need->max_nodes : g.min;
	if (g.gpus)
		g.max = least(g.max, g.gpus);
	if (sch__need_since(need, SCH_LEVEL_ALLOCATIONS) && !s->grows)
		g.max = least(g.max, g.tasks);
	g.want = g.min;
	if (s->grows)
		g.each = s->tasks_per_node ? s->tasks_per_node : 1;
	/* A job with a total of GPUs gets them on as few nodes of its range as it can. */
	bool fewest = s->fewest || (sch__need_since(need, SCH_LEVEL_ALLOCATIONS) &&
				    (s->job_gpus || (need->task_gpus && !need->node_gpus)));
	if (s->spread || (s->nodes_max > s->nodes_min && !fewest))
		g.want = s->grows ? g.max : least(g.max, g.tasks);
	return g;
}

static void note_rule(const struct search *c, enum mu_trace_cause rule)
{
	if (c->o->notes)
		*c->o->notes = (struct sch_choice_notes){.rule = rule};
}

/* ---- order ---- */

static int by_room(const void *a, const void *b)
{
	const struct sch_pick *x = a, *y = b;
	if (x->gpus != y->gpus)
		return x->gpus > y->gpus ? -1 : 1;
	if (x->tasks != y->tasks)
		return x->tasks > y->tasks ? -1 : 1;
	return x->node->rank < y->node->rank ? -1 : x->node->rank > y->node->rank;
}

static int by_idle(const void *a, const void *b)
{
	const struct sch_pick *x = a, *y = b;
	if (x->idle != y->idle)
		return x->idle > y->idle ? -1 : 1;
	return x->node->rank < y->node->rank ? -1 : x->node->rank > y->node->rank;
}

static int by_rank(const void *a, const void *b)
{
	const struct sch_pick *x = a, *y = b;
	return x->node->rank < y->node->rank ? -1 : x->node->rank > y->node->rank;
}

static int by_configuration(const void *a, const void *b)
{
	const struct sch_pick *x = a, *y = b;
	return x->node->order < y->node->order ? -1 : x->node->order > y->node->order;
}

/* ---- adding up ---- */

static bool enough(const struct search *c)
{
	return c->tasks >= c->goal.tasks && c->gpus >= c->goal.gpus && c->count >= c->goal.min &&
	       c->count <= c->goal.max;
}

static bool done(const struct search *c)
{
	return enough(c) && c->count >= c->goal.want;
}

/* What the node could give; nothing where that is less than WANTED tasks and its CPUs tell already. */
static struct sch_pick look(struct search *c, uint32_t rank, uint32_t wanted)
{
	struct sch_node *n = c->o->st->by_rank[rank];
	bool now = !c->o->line || c->o->from_usec <= c->o->line->now_usec;
	if ((now && !sch__gpus_reach(c->need, c->o, n)) || !sch__cpus_reach(c->need, c->o, n, wanted)) {
		*c->steps += ++c->passed % SCH_PASSED_PER_STEP == 0;
		return (struct sch_pick){.node = n};
	}
	struct sch_pick p = sch__fit_in(c->need, c->o, n);
	++*c->steps;
	if (c->goal.each && p.tasks)
		p.tasks = p.tasks >= c->goal.each ? c->goal.each : 0;
	return p;
}

static bool take(struct search *c, uint32_t rank)
{
	struct sch_pick p = look(c, rank, 1);
	if (!p.tasks)
		return false;
	c->pick[c->count++] = p;
	c->tasks += p.tasks;
	c->gpus += p.gpus;
	return true;
}

static bool taken(const struct search *c, uint32_t rank)
{
	if (c->lighter && rank < c->first_below)
		return true;
	for (uint32_t i = 0; i < c->fixed - c->lighter; i++)
		if (c->pick[i].node->rank == rank)
			return true;
	return false;
}

/* Keeps the first picks that do, behind the fixed ones. False: all together do not. */
static bool keep_first(struct search *c)
{
	uint32_t all = c->count;
	c->tasks = c->gpus = c->count = 0;
	while (c->count < all && c->count < c->goal.max && !(c->count >= c->fixed && done(c))) {
		c->tasks += c->pick[c->count].tasks;
		c->gpus += c->pick[c->count].gpus;
		c->count++;
	}
	return enough(c);
}

/* ---- who must be among them ---- */

static bool take_required(struct search *c)
{
	for (uint32_t r = mu_bits_next(c->required, 0); r != UINT32_MAX; r = mu_bits_next(c->required, r + 1))
		if (!mu_bits_test(c->candidates, r) || !take(c, r))
			return false;
	c->fixed = c->count;
	return true;
}

static bool may_lead(const struct search *c, const struct sch_node *n)
{
	return sch__features_match(c->need->shape->batch->text, n, SCH_ANY_CHOICE);
}

/* In earlier feature versions, one of the nodes must have the features of --batch. */
static bool needs_leader(const struct sch_need *need)
{
	return need->shape->batch && !sch__need_since(need, SCH_LEVEL_BATCH_FALLBACK);
}

static bool take_leader(struct search *c)
{
	for (uint32_t i = 0; i < c->fixed; i++)
		if (may_lead(c, c->pick[i].node))
			return true;
	for (uint32_t r = mu_bits_next(c->candidates, 0); r != UINT32_MAX;
	     r = mu_bits_next(c->candidates, r + 1))
		if (may_lead(c, c->o->st->by_rank[r]) && !taken(c, r) && take(c, r)) {
			c->fixed = c->count;
			return true;
		}
	return false;
}

/* The script runs on the first. False if no node has the features of --batch. */
static bool put_leader_first(struct search *c)
{
	uint32_t i = 0;
	while (i < c->count && !may_lead(c, c->pick[i].node))
		i++;
	if (i == c->count)
		return false;
	struct sch_pick leader = c->pick[i];
	memmove(c->pick + 1, c->pick, i * sizeof(c->pick[0]));
	c->pick[0] = leader;
	return true;
}

/* So many nodes of each kind that --constraint counts; nodes that are required count as well. */
static bool take_groups(struct search *c, const char *expr, const struct sch_features *kind)
{
	for (uint32_t g = 0; g < kind->groups; g++) {
		uint32_t count = 0, have = 0, wanted = 0;
		for (uint32_t i = 0; i < c->fixed; i++)
			have += sch__features_group(expr, g, c->pick[i].node, &count);
		for (uint32_t r = mu_bits_next(c->candidates, 0); r != UINT32_MAX;
		     r = mu_bits_next(c->candidates, r + 1)) {
			bool in = sch__features_group(expr, g, c->o->st->by_rank[r], &wanted);
			if (have >= wanted)
				break;
			if (in && !taken(c, r) && take(c, r)) {
				c->fixed = c->count;
				have++;
			}
		}
		if (have < wanted)
			return false;
	}
	return true;
}

/* The nodes of lower weights, until they suffice. */
static void take_lighter(struct search *c)
{
	for (uint32_t r = mu_bits_next(c->candidates, 0); r < c->first_below && !done(c) && c->count < c->goal.max;
	     r = mu_bits_next(c->candidates, r + 1))
		if (!taken(c, r))
			take(c, r);
	c->lighter = c->count - c->fixed;
	c->fixed = c->count;
}

/* ---- the ways of choosing ---- */

/* The candidates, without some that have too few free GPUs. */
static const struct mu_bits *worth_a_look(const struct search *c, struct mu_bits *buffer)
{
	if (!c->need->node_gpus || !sch__takes_shortcuts(c->o->st))
		return c->candidates;
	return sch__with_free_gpus(c->need, c->o, c->candidates, buffer);
}

static bool first_fit(struct search *c)
{
	note_rule(c, TRACE_BY_FIRST_FIT);
	MU_CLEANUP(mu_bits_free) struct mu_bits buffer = {0};
	const struct mu_bits *nodes = worth_a_look(c, &buffer);
	for (uint32_t r = mu_bits_next(nodes, 0); r != UINT32_MAX && !done(c); r = mu_bits_next(nodes, r + 1))
		if (!taken(c, r))
			take(c, r);
	if (enough(c))
		return true;
	if (c->count <= c->goal.max)
		return false;
	/* Too many small ones: the roomiest first. */
	note_rule(c, TRACE_BY_MOST_ROOM);
	qsort(c->pick + c->fixed, c->count - c->fixed, sizeof(c->pick[0]), by_room);
	return keep_first(c);
}

static void take_all(struct search *c)
{
	MU_CLEANUP(mu_bits_free) struct mu_bits buffer = {0};
	const struct mu_bits *nodes = worth_a_look(c, &buffer);
	for (uint32_t r = mu_bits_next(nodes, 0); r != UINT32_MAX; r = mu_bits_next(nodes, r + 1))
		if (!taken(c, r))
			take(c, r);
}

/* The nodes that have each type of GPU that the job counts. */
static bool take_gpu_types(struct search *c)
{
	take_all(c);
	c->count = sch__gpu_types_choose(c->need->shape, &c->goal, c->pick, c->fixed, c->count, c->steps);
	c->fixed = c->count;
	return keep_first(c);
}

/* The nodes that have the job's totals of other resources. */
static bool take_totals(struct search *c)
{
	take_all(c);
	uint32_t needed = sch__totals_choose(c->need->shape, &c->goal, c->pick, c->fixed, c->count);
	c->fixed = c->count = needed;
	keep_first(c); /* Further nodes may bring the tasks that these lack. */
	return needed && needed <= c->goal.max;
}

/* Where the best by ORDER have too little together, the roomiest may still do. */
static bool best_of_all(struct search *c, int (*order)(const void *, const void *))
{
	take_all(c);
	uint32_t all = c->count;
	qsort(c->pick + c->fixed, all - c->fixed, sizeof(c->pick[0]), order);
	note_rule(c, order == by_idle ? TRACE_BY_LEAST_LOAD : TRACE_BY_MOST_ROOM);
	if (keep_first(c))
		return true;
	c->count = all;
	note_rule(c, TRACE_BY_MOST_ROOM);
	qsort(c->pick + c->fixed, all - c->fixed, sizeof(c->pick[0]), by_room);
	return order != by_room && keep_first(c);
}

/* Drops picks from the front until COUNT are left. */
static void slide(struct search *c, uint32_t count)
{
	uint32_t drop = c->count - count;
	for (uint32_t i = 0; i < drop; i++) {
		c->tasks -= c->pick[i].tasks;
		c->gpus -= c->pick[i].gpus;
	}
	memmove(c->pick, c->pick + drop, count * sizeof(c->pick[0]));
	c->count = count;
}

/* The others do without the first. */
static bool first_is_spare(const struct search *c)
{
	return c->count > c->goal.want && !mu_bits_test(c->required, c->pick[0].node->rank) &&
	       c->tasks - c->pick[0].tasks >= c->goal.tasks && c->gpus - c->pick[0].gpus >= c->goal.gpus;
}

/* The first neighbours that do and are as many as wanted. *most rises to the number of fewer that would do.
 */
static bool first_run(struct search *c, uint32_t *most)
{
	const struct sch_state *st = c->o->st;
	uint32_t needed = mu_bits_count(c->required), inside = 0;
	for (uint32_t i = 0; i < st->node_count; i++) {
		uint32_t r = st->node[i]->rank;
		if (!mu_bits_test(c->candidates, r) || !take(c, r)) {
			slide(c, 0);
			inside = 0;
			continue;
		}
		inside += mu_bits_test(c->required, r);
		while (c->count > c->goal.max) {
			inside -= mu_bits_test(c->required, c->pick[0].node->rank);
			slide(c, c->count - 1);
		}
		if (!enough(c) || inside != needed)
			continue;
		while (first_is_spare(c))
			slide(c, c->count - 1);
		if (done(c))
			return true;
		*most = c->count > *most ? c->count : *most;
	}
	return false;
}

/* Neighbours in the order of the configuration: of a range as many as can be had. */
static bool neighbours(struct search *c)
{
	uint32_t most = 0;
	note_rule(c, TRACE_BY_CONTIGUOUS);
	if (first_run(c, &most))
		return true;
	slide(c, 0);
	c->goal.want = most;
	return most && first_run(c, &most);
}

/* ---- below few switches ---- */

/* What the picks below one switch come to. */
struct below {
	uint32_t nodes;
	uint64_t tasks, gpus;
};

static bool does(const struct search *c, const struct below *b, uint32_t nodes, uint64_t tasks, uint64_t gpus)
{
	return b->nodes + nodes >= c->goal.want && b->tasks + tasks >= c->goal.tasks &&
	       b->gpus + gpus >= c->goal.gpus;
}

static uint32_t leaf_of(const struct search *c, const struct sch_pick *pick)
{
	return c->need->topology->leaf[pick->node->rank];
}

/* The smallest switch of the lowest level below which all fixed nodes and enough others are; switch_count:
 * none. */
static uint32_t lowest(const struct search *c, const struct below *leaf)
{
	const struct sch_topology *t = c->need->topology;
	uint32_t best = t->switch_count, best_nodes = UINT32_MAX;
	for (uint32_t i = 0; i < t->switch_count; i++) {
		const struct sch_switch *s = &t->switches[i];
		struct below b = {0};
		bool all = true;
		for (uint32_t k = 0; k < c->fixed; k++)
			all = all && mu_bits_test(&s->leaves, leaf_of(c, &c->pick[k]));
		for (uint32_t l = mu_bits_next(&s->leaves, 0); l != UINT32_MAX;
		     l = mu_bits_next(&s->leaves, l + 1)) {
			b.nodes += leaf[l].nodes;
			b.tasks += leaf[l].tasks;
			b.gpus += leaf[l].gpus;
			++*c->steps;
		}
		bool better = best == t->switch_count || s->level < t->switches[best].level ||
			      (s->level == t->switches[best].level && b.nodes < best_nodes);
		if (all && does(c, &b, 0, 0, 0) && better) {
			best = i;
			best_nodes = b.nodes;
		}
	}
	return best;
}

/* Of the leaves not yet used the smallest that does with what there is, else the largest; 0: none is left. */
static uint32_t next_leaf(const struct search *c, const struct below *leaf, const struct mu_bits *used)
{
	uint32_t best = 0;
	bool best_does = false;
	for (uint32_t l = 1; l <= c->need->topology->switch_count + 1; l++) {
		if (!leaf[l].nodes || mu_bits_test(used, l))
			continue;
		bool fits = does(c, &leaf[l], c->count, c->tasks, c->gpus);
		bool better = !best || (fits && !best_does) ||
			      (fits == best_does &&
			       (fits ? leaf[l].nodes < leaf[best].nodes : leaf[l].nodes > leaf[best].nodes));
		if (better) {
			best = l;
			best_does = fits;
		}
	}
	return best;
}

/* Leaf after leaf into the picks, from ALL. Returns how many leaves that took. */
static uint32_t leaf_by_leaf(struct search *c, const struct sch_pick *all, uint32_t count, struct below *leaf)
{
	struct mu_bits used = {0};
	uint32_t leaves = 0;
	c->count = 0;
	c->tasks = c->gpus = 0;
	for (uint32_t i = 0; i < c->fixed; i++) {
		uint32_t l = leaf_of(c, &all[i]);
		leaves += !mu_bits_test(&used, l) && l;
		mu_bits_set(&used, l);
		c->pick[c->count++] = all[i];
		c->tasks += all[i].tasks;
		c->gpus += all[i].gpus;
	}
	struct mu_bits first = {0}; /* leaves of fixed nodes are filled before others are begun */
	mu_bits_copy(&first, &used);
	for (uint32_t l = mu_bits_next(&first, 1); !done(c);) {
		if (l == UINT32_MAX) {
			l = next_leaf(c, leaf, &used);
			if (!l)
				break;
			leaves++;
			mu_bits_set(&used, l);
		}
		for (uint32_t i = c->fixed; i < count && !done(c) && c->count < c->goal.max; i++) {
			if (leaf_of(c, &all[i]) != l)
				continue;
			c->pick[c->count++] = all[i];
			c->tasks += all[i].tasks;
			c->gpus += all[i].gpus;
			++*c->steps;
		}
		if (c->count >= c->goal.max)
			break;
		l = mu_bits_next(&first, l) == l ? mu_bits_next(&first, l + 1) : UINT32_MAX;
	}
	mu_bits_free(&first);
	mu_bits_free(&used);
	return leaves;
}

static void add_up(const struct search *c, bool fixed, struct below *leaf)
{
	memset(leaf, 0, (c->need->topology->switch_count + 2) * sizeof(leaf[0]));
	for (uint32_t i = fixed ? 0 : c->fixed; i < c->count; i++) {
		leaf[leaf_of(c, &c->pick[i])].nodes++;
		leaf[leaf_of(c, &c->pick[i])].tasks += c->pick[i].tasks;
		leaf[leaf_of(c, &c->pick[i])].gpus += c->pick[i].gpus;
	}
}

static bool few_switches(struct search *c)
{
	const struct sch_topology *t = c->need->topology;
	take_all(c);
	struct sch_pick *all = calloc(c->count + 1, sizeof(all[0]));
	struct below *leaf = calloc(t->switch_count + 2, sizeof(leaf[0]));
	if (!all || !leaf)
		abort();
	note_rule(c, TRACE_BY_SWITCHES);
	add_up(c, true, leaf);
	uint32_t top = lowest(c, leaf), count = 0, most = c->need->switches;
	for (uint32_t i = 0; i < c->count; i++)
		if (i < c->fixed || top == t->switch_count ||
		    mu_bits_test(&t->switches[top].leaves, leaf_of(c, &c->pick[i])))
			all[count++] = c->pick[i];
	memcpy(c->pick, all, count * sizeof(all[0]));
	c->count = count;
	add_up(c, false, leaf);
	uint32_t leaves = leaf_by_leaf(c, all, count, leaf);
	free(all);
	free(leaf);
	if (enough(c) && (!most || leaves <= most))
		return true;
	if (most)
		return false;
	c->count = c->fixed; /* Of small nodes too many: the roomiest, wherever they are. */
	return best_of_all(c, by_room);
}

/* --switches counts base blocks. */
static bool within_switches(const struct search *c)
{
	struct mu_bits used = {0};
	for (uint32_t i = 0; c->need->switches && i < c->count; i++)
		mu_bits_set(&used, leaf_of(c, &c->pick[i]));
	bool within = mu_bits_count(&used) <= c->need->switches;
	mu_bits_free(&used);
	return within;
}

static bool in_blocks(struct search *c)
{
	struct sch_block_request request = {.min = c->goal.min,
					    .want = c->goal.want,
					    .max = c->goal.max,
					    .tasks = c->goal.tasks,
					    .gpus = c->goal.gpus,
					    .segment = c->need->segment,
					    .spread = c->need->shape->spread_segments,
					    .consolidate = c->need->shape->consolidate_segments,
					    .fixed = c->fixed};
	note_rule(c, TRACE_BY_BLOCKS);
	take_all(c);
	if (c->need->emptiest)
		qsort(c->pick + c->fixed, c->count - c->fixed, sizeof(c->pick[0]), by_idle);
	c->count = sch__blocks_choose(c->need->topology, &request, c->pick, c->count, c->steps);
	return c->count > 0 && within_switches(c);
}

/* The first node that takes all alone; *hint moves past nodes that cannot, which stay so within a pass. */
static bool alone(struct search *c, uint32_t *hint)
{
	MU_CLEANUP(mu_bits_free) struct mu_bits buffer = {0};
	const struct mu_bits *nodes = sch__with_free_gpus(c->need, c->o, c->candidates, &buffer);
	note_rule(c, TRACE_BY_FIRST_FIT);
	for (uint32_t r = mu_bits_next(nodes, hint ? *hint : 0); r != UINT32_MAX; r = mu_bits_next(nodes, r + 1)) {
		struct sch_pick p = look(c, r, c->goal.each ? 1 : c->goal.tasks);
		if (hint)
			*hint = r;
		if (p.tasks >= c->goal.tasks && p.gpus >= c->goal.gpus && p.tasks) {
			c->pick[c->count++] = p;
			c->tasks = p.tasks;
			c->gpus = p.gpus;
			return true;
		}
	}
	if (hint)
		*hint = UINT32_MAX;
	return false;
}

/* pack_serial_at_end: the last node that takes a job of one CPU. */
static bool last(struct search *c)
{
	note_rule(c, TRACE_BY_LAST_NODE);
	for (uint32_t r = c->o->st->node_count; r-- > 0;)
		if (mu_bits_test(c->candidates, r) && take(c, r)) {
			if (enough(c))
				return true;
			slide(c, 0);
		}
	return false;
}

/* ---- all together ---- */

/* The lightest nodes are filled first, but a job lists its nodes in the order of the configuration. */
static bool deal_out(struct search *c)
{
	qsort(c->pick, c->count, sizeof(c->pick[0]), by_rank);
	if (!sch__divide(&(struct sch_division){c->need, c->o, c->goal, .pick = c->pick, .count = c->count}) ||
	    !sch__totals_divide(c->need->shape, c->pick, c->count))
		return false;
	if (c->count > 1 && sch__node_weight(c->pick[0].node) != sch__node_weight(c->pick[c->count - 1].node))
		qsort(c->pick, c->count, sizeof(c->pick[0]), by_configuration);
	return true;
}

/* Moves a job that has its nodes to better ones. Always true. */
static bool pack(struct search *c)
{
	const struct sch_need *need = c->need;
	if (!need->packing || c->fixed || need->emptiest || need->share_full > 1 ||
	    (need->gpu_shares.wanted && need->gpu_shares.least_loaded))
		return true;
	struct sch_packing request = {need, c->o, c->candidates, .steps = c->steps};
	request.tasks = c->goal.each ? c->goal.each : (c->goal.tasks + c->count - 1) / c->count;
	request.gpus = (c->goal.gpus + c->count - 1) / c->count;
	if (c->o->notes) {
		c->o->notes->packed_tasks = request.tasks;
		c->o->notes->packed_gpus = request.gpus;
	}
	if (!sch__pack(&request, c->pick, c->count))
		return true;
	c->tasks = c->gpus = 0;
	for (uint32_t i = 0; i < c->count; i++) {
		c->pick[i].tasks = c->goal.each ? c->goal.each : c->pick[i].tasks;
		c->tasks += c->pick[i].tasks;
		c->gpus += c->pick[i].gpus;
	}
	return true;
}

/* Whether the job has a --prefer that takes the place of its --constraint where it is met. The candidates then are the
 * nodes that meet either. */
static bool prefer_replaces_constraint(const struct sch_need *need)
{
	return need->shape->prefer && need->shape->features && sch__need_since(need, SCH_LEVEL_PREFER_REPLACES);
}

static bool fill(struct search *c, uint32_t *hint)
{
	const struct sch_shape *s = c->need->shape;
	if (s->contiguous)
		return neighbours(c);
	if (!take_required(c) || c->count > c->goal.max)
		return false;
	if (needs_leader(c->need) && (!take_leader(c) || c->count > c->goal.max))
		return false;
	if (c->constrained && s->feature_kind.groups &&
	    (!take_groups(c, s->features->text, &s->feature_kind) || c->count > c->goal.max))
		return false;
	if (s->gpu_type_count && !take_gpu_types(c))
		return false;
	if (s->total_count && !c->need->totals_follow_tasks && !take_totals(c))
		return false;
	if (c->first_below)
		take_lighter(c);
	if (c->need->segment || (c->need->by_blocks && c->goal.max > 1 && (s->spread || c->need->emptiest)))
		return in_blocks(c);
	if (s->spread)
		return best_of_all(c, by_room);
	if (c->need->emptiest)
		return best_of_all(c, by_idle);
	if (!c->fixed && s->ntasks == 1 && c->need->cpus_per_task == 1 && c->goal.want == 1 &&
	    c->o->st->config.serial_at_end)
		return last(c);
	if (!c->fixed && c->goal.min <= 1 && c->goal.want <= 1) {
		if ((!hint || *hint != UINT32_MAX) && alone(c, hint)) {
			c->is_lightest = c->goal.max == 1;
			return pack(c);
		}
		if ((c->goal.tasks == 1 && c->goal.gpus <= 1) || c->goal.max == 1)
			return false;
	}
	if (c->need->by_blocks)
		return in_blocks(c) && pack(c);
	return (c->need->topology->switch_count ? few_switches(c) : first_fit(c)) && pack(c);
}

/* Returns the number of nodes, or 0. */
static uint32_t search_once(struct search *c, uint32_t *hint)
{
	if (!fill(c, hint) || !deal_out(c))
		return 0;
	if (c->need->shape->batch && !put_leader_first(c) && needs_leader(c->need))
		return 0;
	return c->count;
}

/* ARG is a search that has not begun. */
static uint32_t search_again(void *arg, const struct mu_bits *some, uint32_t first_below)
{
	struct search c = *(const struct search *)arg;

	c.candidates = some;
	c.first_below = first_below;
	return search_once(&c, NULL);
}

/* Most searches fail, and one among all candidates shows that. */
static uint32_t search_by_weight(struct search *fresh, uint32_t *hint)
{
	struct search all = *fresh;
	uint32_t count = search_once(&all, hint);

	if (!count || all.is_lightest)
		return count;
	struct sch_weight_search lighter = {.st = fresh->o->st,
					    .candidates = fresh->candidates,
					    .required = fresh->required,
					    .steps = fresh->steps,
					    .pick = fresh->pick,
					    .enough = least(count, fresh->goal.want),
					    .choose = search_again,
					    .arg = fresh};

	return sch__choose_lightest(&lighter, count);
}

/* On exactly COUNT nodes, if the goal of FRESH allows so many. */
static uint32_t search_exactly(const struct search *fresh, uint32_t count)
{
	struct search c = *fresh;

	if (count < c.goal.min || count > c.goal.max)
		return 0;
	c.goal.min = c.goal.want = c.goal.max = count;
	return search_by_weight(&c, NULL);
}

/* --nodes can list counts. The search within their range gives the most nodes that the job can have, or the fewest that
 * it needs. If that number is not listed, only the listed ones next to it need a try. */
static uint32_t search_listed(struct search *fresh, uint32_t *hint)
{
	MU_CLEANUP(mu_bits_free) struct mu_bits listed = {0};
	const struct sch_str *counts = fresh->need->shape->node_counts;
	uint32_t count = search_by_weight(fresh, hint), below = 0;

	if (!count || !counts || mu_bits_parse(&listed, counts->text, MU_LISTED_NODES_MAX) || mu_bits_test(&listed, count))
		return count;
	for (uint32_t n = mu_bits_next(&listed, 0); n < count; n = mu_bits_next(&listed, n + 1))
		below = n;
	if (search_exactly(fresh, below))
		return below;
	uint32_t above = mu_bits_next(&listed, count);

	return above == UINT32_MAX ? 0 : search_exactly(fresh, above);
}

/* The candidates that have the CHOICE-th of the features of which all nodes must have the same. */
static void narrow(const struct search *c, const char *expr, uint32_t choice, struct mu_bits *ret)
{
	const uint8_t *key = NULL;
	size_t len = 0;
	const struct mu_map *classes = &c->o->st->classes;
	for (const struct sch_class *k = mu_map_seek(classes, NULL, 0, 0, &key, &len); k;
	     k = mu_map_seek(classes, key, len, 1, &key, &len))
		if (sch__features_match(expr, k->sample, choice))
			mu_bits_or(ret, &k->nodes);
	for (uint32_t i = 0; i < ret->words; i++)
		ret->word[i] &= i < c->candidates->words ? c->candidates->word[i] : 0;
}

/* Those of the candidates that have what the job prefers, in SOME. */
static void prefer(struct search *c, struct mu_bits *some)
{
	struct mu_bits liked = {0};
	narrow(c, c->need->shape->prefer->text, SCH_ANY_CHOICE, &liked);
	mu_bits_free(some);
	*some = liked;
	c->candidates = some;
}

static uint32_t search_among(const struct sch_need *need, const struct sch_overlay *o,
			     const struct mu_bits *candidates, const struct mu_bits *required, uint32_t *hint,
			     uint64_t *steps, struct sch_pick *ret)
{
	const struct sch_shape *s = need->shape;
	uint32_t choices = s->features ? s->feature_kind.choices : 0, each = choices ? choices : 1, count = 0;
	/* With a preference all is tried twice: among the nodes that have it first. */
	for (uint32_t k = s->prefer ? 0 : each; k < 2 * each && !count; k++) {
		uint32_t i = k % each;
		struct search c = {.need = need,
				   .o = o,
				   .candidates = candidates,
				   .required = required,
				   .steps = steps,
				   .goal = goal_of(need),
				   .pick = ret};
		struct mu_bits some = {0};
		bool replaces = prefer_replaces_constraint(need);
		c.constrained = s->features && !(replaces && k < each);
		if (c.constrained && (choices || replaces)) {
			narrow(&c, s->features->text, choices ? i : SCH_ANY_CHOICE, &some);
			c.candidates = &some;
		}
		if (k < each)
			prefer(&c, &some);
		count = search_listed(&c, choices || s->prefer ? NULL : hint);
		mu_bits_free(&some);
	}
	for (uint32_t i = 0; i < count && need->tasks_per_gpu && s->job_gpus; i++)
		ret[i].tasks = ret[i].gpus * need->tasks_per_gpu;
	sch__add_optional_cpus(need, o, ret, count);
	return count;
}

/* A job with totals of generic resources has the two searches of gres_totals.h. */
static uint32_t choose_among(const struct sch_need *need, const struct sch_overlay *o,
			     const struct mu_bits *candidates, const struct mu_bits *required, uint32_t *hint,
			     uint64_t *steps, struct sch_pick *ret)
{
	if (!need->shape->total_count)
		return search_among(need, o, candidates, required, hint, steps, ret);
	struct sch_need proportional = *need;
	proportional.totals_follow_tasks = true;
	uint32_t count = search_among(&proportional, o, candidates, required, hint, steps, ret);
	if (count || goal_of(need).max == 1)
		return count;
	return search_among(need, o, candidates, required, NULL, steps, ret);
}

/* The CANDIDATES below the switch TOP; for switch_count, those below none. */
static void island(const struct sch_topology *t, uint32_t top, const struct mu_bits *candidates,
		   struct mu_bits *ret)
{
	for (uint32_t r = mu_bits_next(candidates, 0); r != UINT32_MAX; r = mu_bits_next(candidates, r + 1)) {
		uint32_t leaf = t->leaf[r];
		if (top < t->switch_count ? mu_bits_test(&t->switches[top].leaves, leaf) : leaf > top)
			mu_bits_set(ret, r);
	}
}

/* Nodes that reach each other: of the island that gives most of those that are wanted, and then the lightest. */
static uint32_t choose(const struct sch_need *need, const struct sch_overlay *o,
		       const struct mu_bits *candidates, const struct mu_bits *required, uint32_t *hint,
		       uint64_t *steps, struct sch_pick *ret)
{
	const struct sch_state *st = o->st;
	const struct sch_topology *t = need->topology;
	uint32_t count = choose_among(need, o, candidates, required, hint, steps, ret), most = 0;
	if (count <= 1 || !t->islands)
		return count;
	struct mu_bits best = {0};
	uint32_t want = goal_of(need).want, best_weight = UINT32_MAX;
	uint32_t lowest_weight = sch__node_weight(st->by_rank[mu_bits_next(candidates, 0)]);
	for (uint32_t top = 0; top <= t->switch_count && (most < want || best_weight > lowest_weight); top++) {
		struct mu_bits some = {0};
		if (top < t->switch_count && t->switches[top].below)
			continue;
		island(t, top, candidates, &some);
		*steps += st->node_count / SCH_PASSED_PER_STEP;
		count = choose_among(need, o, &some, required, NULL, steps, ret);
		uint32_t wanted = least(count, want), weight = sch__highest_weight(ret, count, required);
		if (wanted > most || (count && wanted == most && weight < best_weight)) {
			most = wanted;
			best_weight = weight;
			mu_bits_copy(&best, &some);
		}
		mu_bits_free(&some);
	}
	count = most ? choose_among(need, o, &best, required, NULL, steps, ret) : 0;
	mu_bits_free(&best);
	return count;
}

/* Who shares goes where it has its CPUs alone, on whichever nodes, else where the fewest are that it shares
 * with: one by one up to so many. */
static uint32_t choose_least_shared(const struct sch_need *need, const struct sch_overlay *o,
				    const struct mu_bits *candidates, const struct mu_bits *required,
				    uint32_t *hint, uint64_t *steps, struct sch_pick *ret)
{
	uint32_t count = choose(need, o, candidates, required, hint, steps, ret), fewer = 0;
	struct sch_need alone = *need;
	if (!count || need->share_full <= 1)
		return count;
	for (uint32_t n = 1; n < need->share && n <= SCH_SHARE_TRIES && !fewer; n++) {
		alone.share = n;
		fewer = choose(&alone, o, candidates, required, NULL, steps, ret);
	}
	return fewer ? fewer : choose(need, o, candidates, required, NULL, steps, ret);
}

static uint32_t choose_again(const struct sch_awake_search *s, const struct mu_bits *candidates)
{
	return choose_least_shared(s->need, s->overlay, candidates, s->required, NULL, s->steps, s->pick);
}

static uint32_t choose_powered(const struct sch_need *need, const struct sch_overlay *o,
			       const struct mu_bits *candidates, const struct mu_bits *required,
			       uint32_t *hint, uint64_t *steps, struct sch_pick *ret)
{
	struct sch_awake_search awake = {need, o, candidates, required, steps, ret, sch__overlay_see, choose_again};

	return sch__choose_awake(&awake, choose_least_shared(need, o, candidates, required, hint, steps, ret));
}

static bool any_is_among(const struct sch_pick *pick, uint32_t count, const struct mu_bits *nodes)
{
	for (uint32_t i = 0; i < count; i++)
		if (mu_bits_test(nodes, pick[i].node->rank))
			return true;
	return false;
}

static uint32_t choose_without(const struct mu_bits *last, const struct sch_need *need, const struct sch_overlay *o,
			       const struct mu_bits *candidates, const struct mu_bits *required, uint64_t *steps,
			       struct sch_pick *ret)
{
	MU_CLEANUP(mu_bits_free) struct mu_bits excluded = {0};
	MU_CLEANUP(mu_bits_free) struct mu_bits others = {0};

	mu_bits_copy(&excluded, last);
	mu_bits_andnot(&excluded, required);
	mu_bits_copy(&others, candidates);
	mu_bits_andnot(&others, &excluded);
	return choose_powered(need, o, &others, required, NULL, steps, ret);
}

/* Suspect nodes, and those with another replica of the same service, are taken only if the other candidates do not suffice.
 * Those that the job has tried come after them. */
uint32_t sch__choose(const struct sch_need *need, const struct sch_overlay *o,
		     const struct mu_bits *candidates, const struct mu_bits *required, uint32_t *hint,
		     uint64_t *steps, struct sch_pick *ret)
{
	MU_CLEANUP(mu_bits_free) struct mu_bits tried = {0};
	MU_CLEANUP(mu_bits_free) struct mu_bits both = {0};
	uint32_t count = choose_powered(need, o, candidates, required, hint, steps, ret);

	if (need->tried_by) {
		sch__tried_nodes(o->st, need->tried_by, &tried);
		sch__sibling_nodes(o->st, need->tried_by, &both);
	}
	mu_bits_or(&both, &tried);
	if (!any_is_among(ret, count, &o->st->suspect) && !any_is_among(ret, count, &both))
		return count;
	mu_bits_or(&both, &o->st->suspect);
	count = choose_without(&both, need, o, candidates, required, steps, ret);
	if (!count && need->tried_by)
		count = choose_without(&tried, need, o, candidates, required, steps, ret);
	return count ? count : choose_powered(need, o, candidates, required, NULL, steps, ret);
}

/* The nodes of DRAINED are without their drained GPUs. */
static uint32_t choose_idle(const struct sch_state *st, const struct sch_need *need, const struct mu_bits *nodes,
			    const struct mu_bits *required, const struct mu_bits *drained, uint64_t *steps,
			    struct sch_pick *ret)
{
	MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};
	struct sch_gres_room none[SCH_GRES_PER_NODE] = {0};
	struct sch_room empty = {.gres = none};
	struct sch_overlay o = {.st = st, .room = calloc(st->node_count + 1, sizeof(o.room[0]))};
	if (!o.room)
		abort();
	for (uint32_t i = 0; i < st->node_count; i++)
		o.room[i] = &empty;
	for (uint32_t r = mu_bits_next(drained, 0); r != UINT32_MAX; r = mu_bits_next(drained, r + 1))
		o.room[r] = sch__idle_room(st->by_rank[r], &arena);
	struct sch_need by_itself = *need; /* Nobody else is there. */
	by_itself.careful = by_itself.packing = false;
	by_itself.switches = 0; /* That wish ends by itself. */
	uint32_t count = choose_least_shared(&by_itself, &o, nodes, required, NULL, steps, ret);
	free(o.room);
	return count;
}

uint32_t sch__choose_when_idle(const struct sch_state *st, const struct sch_need *need, const struct mu_bits *nodes,
			       const struct mu_bits *required, uint64_t *steps, struct sch_pick *ret)
{
	return choose_idle(st, need, nodes, required, &(struct mu_bits){0}, steps, ret);
}

bool sch__needs_drained_gpus(const struct sch_state *st, const struct sch_need *need, const struct mu_bits *nodes,
			     const struct mu_bits *required)
{
	if (!mu_bits_intersects(nodes, &st->gpu_drained))
		return false;
	MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};
	struct sch_pick *pick = mu_arena_reserve(&arena, (st->node_count + 1) * sizeof(*pick));
	uint64_t steps = 0;
	return !choose_idle(st, need, nodes, required, &st->gpu_drained, &steps, pick) &&
	       sch__choose_when_idle(st, need, nodes, required, &steps, pick);
}

/* Where sums over kinds of nodes do not tell: neighbours, islands, a host for each task, and kinds that are counted. */
int sch__possible(const struct sch_state *st, const struct sch_need *need, const struct mu_bits *nodes,
		  const struct mu_bits *required)
{
	const struct sch_shape *s = need->shape;
	bool blocks = need->segment || (need->by_blocks && goal_of(need).max > 1);
	bool listed = sch__need_since(need, SCH_LEVEL_TASK_LAYOUT) && s->arbitrary;
	bool kinds = (s->features && s->feature_kind.groups) || s->gpu_type_count || prefer_replaces_constraint(need) ||
		     s->total_count || s->node_counts || (needs_leader(need) && sch__need_since(need, SCH_LEVEL_NEVER_RUNS));
	if (!s->contiguous && !need->topology->islands && !blocks && !listed && !kinds)
		return 0;
	struct sch_pick *pick = calloc(st->node_count + 1, sizeof(pick[0]));
	uint64_t steps = 0;
	if (!pick)
		abort();
	uint32_t count = sch__choose_when_idle(st, need, nodes, required, &steps, pick);
	free(pick);
	return count ? 0 : MU_ENODECONFIG;
}
