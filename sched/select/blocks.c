/* sched/select/blocks.c: see blocks.h.
 *
 * For a given number of nodes, the rules come down to one form: take nodes in multiples of a grain from at most so
 * many units, all in one group. Units and groups are runs of base blocks. Candidates are sorted into units once for
 * each block size; trying a number of nodes is then linear in the units. The largest units are taken first, and the
 * last is the smallest that suffices, which keeps large free blocks for large jobs. */
#include "sched/select/blocks.h"

#include <assert.h>
#include <stdlib.h>

#include "proto/value/spec_hints.h"
#include "sched/state/topology.h"

/* Node counts for which the candidates suffice by number but not by tasks or GPUs; each costs a sort. */
enum { COUNTS_TRIED_MAX = 16 };

struct rule {
	uint32_t unit_span, group_span; /* in base blocks */
	uint32_t unit_size;		/* 0: any number of units may be used */
	uint32_t grain;
	bool one_grain_each; /* a unit gives no more than that */
	uint32_t top;	     /* the most nodes that need no more units */
};

struct candidate {
	uint32_t at; /* in the picks */
	uint32_t unit;
	uint64_t order; /* within the unit */
};

struct unit {
	uint32_t group, first, count, fixed; /* FIRST and COUNT: in the candidates */
	uint32_t taken;
	bool open;
};

struct search {
	const struct sch_topology *topology;
	const struct sch_block_request *request;
	const struct sch_pick *pick;
	uint32_t pick_count;
	uint64_t *steps;
	bool outside;	      /* among the nodes that are in no block */
	uint32_t *block_free; /* candidates by leaf */
	struct rule rule;
	bool roomiest, sorted; /* how the candidates are ordered */
	struct candidate *candidate;
	struct unit *unit;
	uint32_t unit_count;
	uint32_t from, to; /* the units of the placement */
	uint32_t most;	   /* after a failure: the most nodes that the permitted units have */
	uint32_t enough;   /* likewise, if they lacked tasks or GPUs: the fewest nodes that might do */
};

static uint32_t least(uint32_t a, uint32_t b)
{
	return a < b ? a : b;
}

static uint32_t round_up(uint32_t n, uint32_t grain)
{
	return (n + grain - 1) / grain * grain;
}

static uint64_t worth(const struct sch_pick *p)
{
	return (uint64_t)least(p->gpus, UINT16_MAX) << 24 | least(p->tasks, 0xffffff);
}

/* The span of the smallest block of at least NODES nodes, or else of the largest. */
static uint32_t span_for(const struct sch_topology *t, uint64_t nodes)
{
	uint32_t level = 0;
	if (!t->block_size_count)
		return 1;
	while (level + 1 < t->block_size_count && t->block_size[level] < nodes)
		level++;
	return t->block_size[level] / t->block_size[0];
}

/* The size that one block needs for NODES nodes in segments. It counts the nodes that the segments leave over
 * in their own blocks, which have UNIT_SIZE nodes. */
static uint64_t consolidated_size(uint32_t unit_size, uint32_t segment, bool spread, uint32_t nodes)
{
	assert(segment > 0);
	uint32_t per_unit = spread || unit_size < segment ? segment : unit_size / segment * segment;
	return (uint64_t)(round_up(nodes, per_unit) / per_unit) * unit_size;
}

/* How many neighboring base blocks hold the consolidated segments of a job with so many NODES. */
static uint32_t consolidated_span(const struct sch_topology *t, uint32_t segment, bool spread, uint32_t nodes)
{
	uint32_t unit_size = t->block_size_count ? span_for(t, segment) * t->block_size[0] : 0;
	return span_for(t, consolidated_size(unit_size, segment, spread, nodes));
}

static struct rule segment_rule(const struct search *s, uint32_t nodes)
{
	const struct sch_topology *t = s->topology;
	const struct sch_block_request *request = s->request;
	struct rule r = {.unit_span = span_for(t, request->segment),
			 .group_span = UINT32_MAX,
			 .grain = request->segment,
			 .one_grain_each = request->spread,
			 .top = UINT32_MAX};
	if (request->consolidate)
		r.group_span = consolidated_span(t, request->segment, request->spread, nodes);
	return r;
}

static struct rule rule_for(const struct search *s, uint32_t nodes)
{
	const uint32_t *size = s->topology->block_size;
	uint32_t sizes = s->topology->block_size_count, level = 0;
	struct rule r = {.unit_span = UINT32_MAX, .group_span = UINT32_MAX, .grain = 1, .top = UINT32_MAX};
	if (s->outside)
		return r;
	if (s->request->segment)
		return segment_rule(s, nodes);
	assert(sizes && size[0] > 0);
	while (level < sizes && size[level] < nodes)
		level++;
	r.group_span = level < sizes ? size[level] / size[0] : UINT32_MAX;
	r.unit_size = size[level ? level - 1 : 0];
	r.unit_span = r.unit_size / size[0];
	r.top = round_up(nodes, r.unit_size);
	return r;
}

/* ---- sorting candidates into units ---- */

static int by_unit(const void *a, const void *b)
{
	const struct candidate *x = a, *y = b;
	if (x->unit != y->unit)
		return x->unit < y->unit ? -1 : 1;
	if (x->order != y->order)
		return x->order < y->order ? -1 : 1;
	return x->at < y->at ? -1 : x->at > y->at;
}

static int by_size(const void *a, const void *b)
{
	const struct unit *x = a, *y = b;
	if (x->group != y->group)
		return x->group < y->group ? -1 : 1;
	if (x->count != y->count)
		return x->count > y->count ? -1 : 1;
	return x->first < y->first ? -1 : x->first > y->first;
}

/* Required nodes come first. Then the roomiest, or those of the fullest base block. */
static uint64_t order_of(const struct search *s, uint32_t at)
{
	uint32_t leaf = s->topology->leaf[s->pick[at].node->rank];
	if (at < s->request->fixed)
		return 0;
	return s->roomiest ? UINT64_MAX - worth(&s->pick[at])
			   : (uint64_t)(UINT32_MAX - s->block_free[leaf]) << 32 | leaf;
}

static void arrange(struct search *s, struct rule rule, bool roomiest)
{
	bool same = s->sorted && s->roomiest == roomiest && s->rule.unit_span == rule.unit_span &&
		    s->rule.group_span == rule.group_span;
	uint32_t count = 0;
	s->rule = rule;
	if (same)
		return;
	s->sorted = true;
	s->roomiest = roomiest;
	for (uint32_t i = 0; i < s->pick_count; i++) {
		uint32_t block = s->topology->leaf[s->pick[i].node->rank] - 1;
		if ((block >= s->topology->switch_count) == s->outside)
			s->candidate[count++] = (struct candidate){i, block / rule.unit_span, order_of(s, i)};
	}
	qsort(s->candidate, count, sizeof(s->candidate[0]), by_unit);
	s->unit_count = 0;
	for (uint32_t i = 0; i < count; i++) {
		const struct candidate *c = &s->candidate[i];
		if (!i || c->unit != c[-1].unit)
			s->unit[s->unit_count++] = (struct unit){
			    .group = (s->topology->leaf[s->pick[c->at].node->rank] - 1) / rule.group_span,
			    .first = i};
		s->unit[s->unit_count - 1].count++;
		s->unit[s->unit_count - 1].fixed += c->at < s->request->fixed;
	}
	qsort(s->unit, s->unit_count, sizeof(s->unit[0]), by_size);
	*s->steps += count;
}

/* ---- one group ---- */

/* A placement in the units FROM to TO while it is made. */
struct fill {
	struct unit *from, *to;
	uint32_t nodes_left, units_left;
};

static uint32_t spare(const struct search *s, const struct unit *u)
{
	uint32_t usable = s->rule.one_grain_each ? least(u->count, s->rule.grain) : u->count;
	return usable / s->rule.grain * s->rule.grain - u->taken;
}

static void take(struct fill *f, struct unit *u, uint32_t nodes)
{
	f->units_left -= !u->open;
	f->nodes_left -= nodes;
	u->open = true;
	u->taken += nodes;
}

static bool take_fixed(const struct search *s, struct fill *f)
{
	uint32_t fixed = 0;
	for (struct unit *u = f->from; u < f->to; u++) {
		uint32_t nodes = round_up(u->fixed, s->rule.grain);
		u->taken = 0;
		u->open = false;
		fixed += u->fixed;
		if (nodes > spare(s, u) || nodes > f->nodes_left || (nodes && !f->units_left))
			return false;
		if (nodes)
			take(f, u, nodes);
	}
	return fixed == s->request->fixed;
}

static void take_tightest(const struct search *s, struct fill *f)
{
	struct unit *last = NULL;
	for (struct unit *u = f->from; u < f->to; u++)
		if (u->open)
			take(f, u, least(spare(s, u), f->nodes_left));
	for (struct unit *u = f->from; u < f->to && f->nodes_left && f->units_left; u++) {
		if (u->open || !spare(s, u))
			continue;
		if (spare(s, u) >= f->nodes_left)
			last = last && last->count == u->count ? last : u;
		else if (!last)
			take(f, u, spare(s, u));
	}
	if (last)
		take(f, last, f->nodes_left);
}

/* Every unit gives the same, so the smallest are taken. */
static void take_smallest(const struct search *s, struct fill *f)
{
	for (struct unit *end = f->to; end > f->from && f->nodes_left;) {
		struct unit *first = end - 1;
		while (first > f->from && first[-1].count == first->count)
			first--;
		for (struct unit *u = first; u < end && f->nodes_left; u++)
			take(f, u, spare(s, u));
		end = first;
	}
}

/* What the next NODES candidates of U can give. */
static uint64_t next_worth(const struct search *s, const struct unit *u, uint32_t nodes)
{
	uint64_t sum = 0;
	for (uint32_t i = 0; i < nodes; i++)
		sum += worth(&s->pick[s->candidate[u->first + u->taken + i].at]);
	return sum;
}

/* Of the units that are OPEN, or else not, the one whose next NODES give most. */
static struct unit *richest(const struct search *s, const struct fill *f, bool open, uint32_t nodes)
{
	struct unit *best = NULL;
	uint64_t most = 0;
	for (struct unit *u = f->from; u < f->to; u++) {
		uint64_t sum = u->open == open ? next_worth(s, u, least(nodes, spare(s, u))) : 0;
		best = sum > most ? u : best;
		most = sum > most ? sum : most;
	}
	*s->steps += 1 + (uint64_t)(f->to - f->from) / SCH_PASSED_PER_STEP;
	return best;
}

static void take_roomiest(const struct search *s, struct fill *f)
{
	struct unit *u;
	if (f->units_left >= (uint64_t)(f->to - f->from))
		for (u = f->from; u < f->to; u++)
			take(f, u, 0);
	while (f->units_left && (u = richest(s, f, false, f->nodes_left)))
		take(f, u, 0);
	while (f->nodes_left && (u = richest(s, f, true, s->rule.grain)))
		take(f, u, s->rule.grain);
}

/* How many nodes give WANTED if NODES give HAVE. */
static uint32_t scale(uint32_t nodes, uint32_t wanted, uint64_t have)
{
	uint64_t count = have ? ((uint64_t)nodes * wanted + have - 1) / have : 0;
	return count <= SCH_NODES_MAX ? (uint32_t)count : SCH_NODES_MAX + 1;
}

static bool holds_request(struct search *s, const struct fill *f, uint32_t nodes)
{
	uint64_t tasks = 0, gpus = 0;
	for (const struct unit *u = f->from; u < f->to; u++)
		for (uint32_t i = 0; i < u->taken; i++) {
			tasks += s->pick[s->candidate[u->first + i].at].tasks;
			gpus += s->pick[s->candidate[u->first + i].at].gpus;
		}
	uint32_t for_tasks = scale(nodes, s->request->tasks, tasks),
		 for_gpus = scale(nodes, s->request->gpus, gpus);
	s->enough = least(s->enough, for_tasks > for_gpus ? for_tasks : for_gpus);
	return tasks >= s->request->tasks && gpus >= s->request->gpus;
}

static bool fill_group(struct search *s, uint32_t from, uint32_t to, uint32_t nodes)
{
	struct fill f = {s->unit + from, s->unit + to, nodes,
			 s->rule.unit_size ? s->rule.top / s->rule.unit_size : UINT32_MAX};
	if (!take_fixed(s, &f))
		return false;
	if (s->roomiest)
		take_roomiest(s, &f);
	else if (s->rule.one_grain_each)
		take_smallest(s, &f);
	else
		take_tightest(s, &f);
	s->most = nodes - f.nodes_left > s->most ? nodes - f.nodes_left : s->most;
	return !f.nodes_left && holds_request(s, &f, nodes);
}

/* ---- all groups ---- */

/* Places NODES nodes in the group with the fewest candidates that can take them. */
static bool place(struct search *s, uint32_t nodes, bool roomiest)
{
	uint32_t fewest = UINT32_MAX;
	arrange(s, rule_for(s, nodes), roomiest);
	*s->steps += 1 + s->unit_count / SCH_PASSED_PER_STEP;
	for (uint32_t from = 0, to = 0; from < s->unit_count; from = to) {
		uint32_t count = 0;
		for (; to < s->unit_count && s->unit[to].group == s->unit[from].group; to++)
			count += s->unit[to].count;
		if (count >= fewest || !fill_group(s, from, to, nodes))
			continue;
		fewest = count;
		s->from = from;
		s->to = to;
	}
	return fewest != UINT32_MAX;
}

/* *TRIES counts the failures for lack of tasks or GPUs. */
static bool try_count(struct search *s, uint32_t nodes, uint32_t *tries)
{
	s->most = 0;
	s->enough = UINT32_MAX;
	if (place(s, nodes, false))
		return true;
	*tries += s->most == nodes;
	return s->most == nodes && place(s, nodes, true);
}

/* The next lower count worth trying after NODES failed. */
static uint32_t next_lower(const struct search *s, uint32_t nodes)
{
	uint32_t fewer_units = s->rule.unit_size ? s->rule.top - s->rule.unit_size : 0;
	uint32_t next = s->most == nodes || s->request->fixed ? nodes - s->rule.grain : s->most;
	return next > fewer_units ? next : fewer_units;
}

/* The fewest candidates that hold the tasks and GPUs, wherever they are; more than all if none do. */
static uint32_t fewest_nodes(const struct search *s)
{
	uint32_t most_tasks = 1, most_gpus = 1;
	uint64_t tasks = 0, gpus = 0;
	for (uint32_t i = 0; i < s->pick_count; i++) {
		most_tasks = s->pick[i].tasks > most_tasks ? s->pick[i].tasks : most_tasks;
		most_gpus = s->pick[i].gpus > most_gpus ? s->pick[i].gpus : most_gpus;
		tasks += s->pick[i].tasks;
		gpus += s->pick[i].gpus;
	}
	if (tasks < s->request->tasks || gpus < s->request->gpus)
		return s->pick_count + 1;
	tasks = ((uint64_t)s->request->tasks + most_tasks - 1) / most_tasks;
	gpus = ((uint64_t)s->request->gpus + most_gpus - 1) / most_gpus;
	return (uint32_t)(tasks > gpus ? tasks : gpus);
}

static bool search(struct search *s)
{
	const struct sch_block_request *r = s->request;
	uint32_t grain = r->segment ? r->segment : 1, max = least(r->max, s->pick_count) / grain * grain;
	uint32_t low = fewest_nodes(s), want = least(r->want, max) / grain * grain, tries = 0;
	low = low > r->min ? low : r->min;
	low = round_up(low > r->fixed ? low : r->fixed, grain);
	s->sorted = false;
	if (!low || low > max)
		return false;
	for (uint32_t nodes = want; nodes >= low && tries < COUNTS_TRIED_MAX; nodes = next_lower(s, nodes))
		if (try_count(s, nodes, &tries))
			return true;
	/* More nodes only for lack of tasks or GPUs: a job must not reach larger blocks by asking for more. */
	if (want >= low && !tries)
		return false;
	tries = 0;
	for (uint64_t nodes = want >= low ? want + grain : low; nodes <= max && tries < COUNTS_TRIED_MAX;
	     nodes = round_up(s->enough > nodes ? s->enough : (uint32_t)nodes + 1, grain)) {
		if (try_count(s, (uint32_t)nodes, &tries))
			return true;
		if (s->most < nodes)
			return false;
	}
	return false;
}

static uint32_t move_to_front(const struct search *s, struct sch_pick *pick)
{
	struct sch_pick *chosen = calloc(s->pick_count, sizeof(*chosen));
	uint32_t count = 0;
	if (!chosen)
		abort();
	for (const struct unit *u = s->unit + s->from; u < s->unit + s->to; u++)
		for (uint32_t i = 0; i < u->taken; i++)
			chosen[count++] = pick[s->candidate[u->first + i].at];
	memcpy(pick, chosen, count * sizeof(*chosen));
	free(chosen);
	return count;
}

uint32_t sch__blocks_choose(const struct sch_topology *t, const struct sch_block_request *request,
			    struct sch_pick *pick, uint32_t count, uint64_t *steps)
{
	if (!count || !t->blocks)
		return 0;
	struct search s = {.topology = t, .request = request, .pick = pick, .pick_count = count};
	s.steps = steps;
	s.block_free = calloc(t->switch_count + 2, sizeof(s.block_free[0]));
	s.candidate = calloc(count, sizeof(s.candidate[0]));
	s.unit = calloc(count, sizeof(s.unit[0]));
	if (!s.block_free || !s.candidate || !s.unit)
		abort();
	for (uint32_t i = 0; i < count; i++)
		s.block_free[t->leaf[pick[i].node->rank]]++;
	bool found = search(&s);
	s.outside = true;
	found = found || (!request->segment && s.block_free[t->switch_count + 1] && search(&s));
	count = found ? move_to_front(&s, pick) : 0;
	free(s.block_free);
	free(s.candidate);
	free(s.unit);
	return count;
}

/* ---- admission ---- */

static uint32_t largest_block(const struct sch_topology *t)
{
	uint32_t most = 0;
	if (t->block_size_count)
		return t->block_size[t->block_size_count - 1];
	for (uint32_t i = 0; i < t->switch_count; i++)
		most =
		    mu_bits_count(&t->switches[i].nodes) > most ? mu_bits_count(&t->switches[i].nodes) : most;
	return most;
}

uint32_t sch__most_nodes(uint32_t nodes_max, bool tasks_follow_nodes, uint32_t job_gpus, uint32_t ntasks)
{
	if (nodes_max)
		return nodes_max;
	return tasks_follow_nodes ? job_gpus : ntasks;
}

bool sch__segment_is_ignored(const struct sch_topology *t, uint32_t segment, uint32_t most_nodes)
{
	if (!t->blocks || most_nodes < segment)
		return true;
	return most_nodes == segment && segment > largest_block(t);
}

/* The largest segment that SPEC's partitions allow, or UINT32_MAX if all ignore the option. False if one has no blocks
 * and the feature version requires them. */
static bool largest_segment(const struct sch_state *st, const Mu__JobSpec *spec, uint32_t most_nodes,
			    uint32_t *ret)
{
	uint32_t largest = UINT32_MAX;
	for (uint32_t i = 0; i < st->part_count; i++) {
		const Mu__PartitionConf *conf = st->part[i]->row->conf;
		const struct sch_topology *t = sch__topology(st, st->part[i]);
		bool named = !spec->n_partition && conf->is_default;
		for (size_t k = 0; k < spec->n_partition; k++)
			named = named || sch__same(spec->partition[k], conf->name);
		if (!named && st->topology_count > 1)
			continue;
		if (sch__since(st, SCH_LEVEL_SEGMENT_HINT) &&
		    sch__segment_is_ignored(t, spec->segment, most_nodes))
			continue;
		if (!t->blocks)
			return false;
		largest = least(largest, largest_block(t));
	}
	*ret = largest;
	return true;
}

int sch__segment_check(const struct sch_state *st, const Mu__JobSpec *spec, const struct sch_want *want,
		       struct mu_err *err)
{
	const char *refused = mu_strerror(MU_ENODECONFIG);
	uint32_t segment = spec->segment;
	if (!spec->has_segment || !sch__since(st, SCH_LEVEL_BLOCKS))
		return 0;
	if (!segment || segment > MU_SEGMENT_MAX)
		return mu_fail(err, MU_EINVAL, "--segment must be a number from 1 to %d", MU_SEGMENT_MAX);
	uint32_t largest = 0;
	uint32_t max =
	    sch__most_nodes(want->nodes_max, want->tasks_follow_nodes, want->job_gpus, want->ntasks);
	if (!largest_segment(st, spec, max, &largest))
		return mu_fail(err, MU_ENODECONFIG, "%s: --segment needs %s", refused,
			       st->topology_count > 1 ? "a partition with a block topology"
						      : "TopologyPlugin=topology/block and BlockName lines");
	if (largest == UINT32_MAX && sch__since(st, SCH_LEVEL_SEGMENT_HINT))
		return 0;
	if (spec->contiguous)
		return mu_fail(err, MU_ENODECONFIG, "%s: give --segment or --contiguous, not both", refused);
	if (segment > largest)
		return mu_fail(err, MU_ENODECONFIG, "%s: --segment=%u exceeds the largest block size, %u",
			       refused, segment, largest);
	if (want->nodes_min <= SCH_NODES_MAX && round_up(want->nodes_min, segment) > max)
		return mu_fail(err, MU_ENODECONFIG,
			       "%s: the number of nodes must be a multiple of --segment=%u", refused,
			       segment);
	if (spec->consolidate_segments && want->nodes_min > largest)
		return mu_fail(
		    err, MU_ENODECONFIG,
		    "%s: --consolidate-segments needs one block of %u nodes, but the largest block size "
		    "is %u; ask for fewer nodes or leave the option out",
		    refused, want->nodes_min, largest);
	return 0;
}
