/* sched/backfill/free_nodes.c: see free_nodes.h. */
#include "sched/backfill/free_nodes.h"

#include "proto/base/min_max.h"
#include "sched/backfill/gap_fill.h"
#include "sched/backfill/memo.h"
#include "sched/gres/gpu_shares.h"
#include "sched/state/plan.h"

enum { NODES_PER_STEP = 8 };

/* Of the nodes that have enough for one size class. */
struct sum {
	bool is_known;
	struct sch_free_sum free;
	int64_t length_usec; /* these two: of a sum beside the plans */
	uint64_t load_version;
	bool has_yielding_plan; /* of a sum in the gaps */
};

struct size_class {
	struct sum now;	       /* whatever is planned */
	struct mu_bits nodes;  /* that make up that sum */
	struct mu_map sums;    /* beside the plans ahead, the longest first */
	struct mu_map in_gaps; /* beside those that do not yield; by QOS, and then likewise */
};

struct sch_totals {
	struct size_class by_class[SCH_SIZE_CLASSES];
	uint32_t epoch;
};

static void forget_sums(struct sch_totals *totals)
{
	for (struct size_class *k = totals->by_class; k < totals->by_class + SCH_SIZE_CLASSES; k++) {
		mu_map_clear(&k->sums);
		mu_map_clear(&k->in_gaps);
		mu_bits_free(&k->nodes);
		k->now = (struct sum){0};
	}
}

static struct sch_totals *totals_of(struct sch_cycle *c, struct sch_queue *q)
{
	uint32_t epoch = c->line ? c->line->epoch : 0;

	if (!q->totals)
		q->totals = mu_arena_alloc(c->arena, sizeof(*q->totals));
	if (q->totals->epoch != epoch)
		forget_sums(q->totals);
	q->totals->epoch = epoch;
	return q->totals;
}

void sch__free_nodes_done(struct sch_cycle *c)
{
	for (uint32_t i = 0; i < c->queue_count; i++)
		if (c->queue[i].totals)
			forget_sums(c->queue[i].totals);
}

/* ---- sums ---- */

void sch__sum_add(struct sch_free_sum *sum, const struct sch_free_sum *more)
{
	sum->nodes += more->nodes;
	sch__amounts_add(&sum->total, &more->total, 1);
	sum->most.cpus = MU_MAX(sum->most.cpus, more->most.cpus);
	sum->most.gpus = MU_MAX(sum->most.gpus, more->most.gpus);
	sum->most.mem_mib = MU_MAX(sum->most.mem_mib, more->most.mem_mib);
}

void sch__sum_add_node(struct sch_free_sum *sum, const struct sch_amounts *free)
{
	sch__sum_add(sum, &(struct sch_free_sum){1, *free, *free});
}

bool sch__sum_covers(const struct sch_free_sum *sum, const struct sch_minimum *least)
{
	struct sch_amounts node = least->node;

	node.devices = 0; /* The sums do not have them. */
	return sum->nodes >= least->nodes && sch__amounts_cover(&sum->total, &least->total) &&
	       sch__amounts_cover(&sum->most, &node);
}

static bool covers(const struct sum *sum, const struct sch_minimum *least)
{
	return sch__sum_covers(&sum->free, least);
}

/* Adds up NODES, and keeps of them those that have enough. */
static void add_up(struct sch_cycle *c, struct mu_bits *nodes, uint32_t size_class, struct sum *ret)
{
	struct sch_minimum least = sch__class_minimum(size_class);

	c->steps += mu_bits_count(nodes) / NODES_PER_STEP;
	for (uint32_t r = mu_bits_next(nodes, 0); r != UINT32_MAX; r = mu_bits_next(nodes, r + 1)) {
		const struct sch_node *n = c->st->by_rank[r];
		struct sch_amounts free;

		if (sch__free_in_room(c->st, &least, n, sch__overlay_see(&c->overlay, n), &free))
			sch__sum_add_node(&ret->free, &free);
		else
			mu_bits_clear(nodes, r);
	}
	ret->is_known = true;
}

static struct size_class *class_of(struct sch_cycle *c, struct sch_queue *q, uint32_t size_class)
{
	struct size_class *k = &totals_of(c, q)->by_class[size_class];
	uint64_t budgeted = c->steps - c->setup;

	if (k->now.is_known)
		return k;
	mu_bits_copy(&k->nodes, &q->part->nodes);
	mu_bits_and(&k->nodes, &c->available);
	/* No slice frees a GPU at once. */
	if (sch__class_minimum(size_class).node.gpus && !sch__has_shared_gpus(c->st))
		mu_bits_and(&k->nodes, &sch__cycle_cache(c)->with_whole);
	add_up(c, &k->nodes, size_class, &k->now);
	if (!q->totals->epoch)
		c->setup = c->steps - budgeted;
	return k;
}

static const struct sum *add_up_beside_plans(struct sch_cycle *c, struct size_class *k, uint32_t size_class,
					     int64_t length_usec)
{
	struct sch_view ahead = {.rank = c->at, .plans = SCH_SEE_ONLY_AHEAD};
	struct sch_start_range now = {c->now_usec, c->now_usec + 1, length_usec};
	struct sch_minimum least = sch__class_minimum(size_class);
	struct sum *sum = mu_arena_alloc(c->arena, sizeof(*sum));
	struct sch_line *line = sch__cycle_line(c);

	least.flexible = true;
	sum->length_usec = length_usec;
	sum->load_version = c->load_version;
	for (uint32_t r = mu_bits_next(&k->nodes, 0); r != UINT32_MAX; r = mu_bits_next(&k->nodes, r + 1)) {
		uint32_t count;
		const struct sch_offer *offer =
		    sch__node_offers(line, &ahead, &least, c->st->by_rank[r], &now, &count);

		if (count)
			sch__sum_add_node(&sum->free, &offer->free);
	}
	mu_map_put_u64(&k->sums, (uint64_t)(INT64_MAX - length_usec), sum);
	return sum;
}

/* ---- one job ---- */

/* The sums would count that plan against it. */
static bool may_have_plan_ahead(const struct sch_cycle *c, const struct sch_job *job)
{
	return job->shape->part_count > 1 && sch__cycle_plans(c, job).count;
}

const struct mu_bits *sch__free_nodes(struct sch_cycle *c, struct sch_queue *q,
				      const struct sch_minimum *least)
{
	if (!sch__takes_shortcuts(c->st))
		return &c->available;
	const struct size_class *k = class_of(c, q, sch__size_class(least));

	return covers(&k->now, least) ? &k->nodes : NULL;
}

bool sch__may_fit_now(struct sch_cycle *c, struct sch_queue *q, const struct sch_job *job,
		      const struct sch_minimum *least, int64_t length_usec)
{
	if (!sch__takes_shortcuts(c->st))
		return true;
	struct size_class *k = class_of(c, q, sch__size_class(least));

	if (!covers(&k->now, least))
		return false;
	if (!q->pool->plans_ahead || may_have_plan_ahead(c, job))
		return true;
	/* A sum for a shorter time, or from before the latest starts and plans, is an upper bound too. */
	const struct sum *sum = mu_map_next_u64(&k->sums, (uint64_t)(INT64_MAX - length_usec), NULL);

	if (sum && !covers(sum, least))
		return false;
	/* Where jobs start one after the other, selecting their nodes costs less than adding up again. */
	if (sum && sum->length_usec == length_usec &&
	    c->load_version - sum->load_version <= k->now.free.nodes / NODES_PER_STEP / NODES_PER_STEP)
		return true;
	return covers(add_up_beside_plans(c, k, sch__size_class(least), length_usec), least);
}

/* The sum in the gaps for the job's QOS and length. If an earlier one already does not cover LEAST, that one. */
static const struct sum *sum_in_gaps(struct sch_cycle *c, struct sch_queue *q, struct size_class *k,
				     const struct sch_job *job, const struct sch_minimum *least)
{
	MU_CLEANUP(mu_bits_free) struct mu_bits nodes = {0};
	int64_t length_usec = sch__length(sch__job_limit_in(job, q->part));
	uint8_t key[2 * sizeof(uint64_t)];
	const uint8_t *found = NULL;
	size_t found_len = 0;

	mu_put_be64(key, (uintptr_t)job->qos);
	mu_put_be64(key + sizeof(uint64_t), (uint64_t)(INT64_MAX - length_usec));
	struct sum *sum = mu_map_seek(&k->in_gaps, key, sizeof key, 0, &found, &found_len);

	if (sum && mu_get_be64(found) == mu_get_be64(key) &&
	    (!covers(sum, least) ||
	     (sum->length_usec == length_usec && sum->load_version == c->load_version)))
		return sum;
	sum = mu_arena_alloc(c->arena, sizeof(*sum));
	*sum = (struct sum){.length_usec = length_usec, .load_version = c->load_version};
	mu_bits_copy(&nodes, &k->nodes);
	sum->has_yielding_plan =
	    sch__gap_nodes(sch__cycle_line(c), job, q->part, length_usec, SCH_SEE_ONLY_AHEAD, &nodes);
	add_up(c, &nodes, sch__size_class(least), sum);
	mu_map_put(&k->in_gaps, key, sizeof key, sum);
	return sum;
}

bool sch__may_fill_gap(struct sch_cycle *c, struct sch_queue *q, const struct sch_job *job,
		       const struct sch_minimum *least)
{
	if (c->st->config.preempt_by == SCH_BY_NOTHING || !q->pool->plans_ahead)
		return false;
	if (!sch__takes_shortcuts(c->st) || may_have_plan_ahead(c, job))
		return true;
	struct size_class *k = class_of(c, q, sch__size_class(least));

	if (!covers(&k->now, least) || !sch__is_gap_filler(c->st, job, q->part))
		return false;
	const struct sum *sum = sum_in_gaps(c, q, k, job, least);

	return sum->has_yielding_plan && covers(sum, least);
}

bool sch__may_have_free_nodes(struct sch_cycle *c, struct sch_queue *q, const struct sch_job *job)
{
	int64_t length_usec = sch__length(sch__shortest_limit_sec(job, q->part));

	return sch__rare(job)->resv_want ||
	       sch__may_fit_now(c, q, job, &sch__cycle_request(c, job, q->part)->least, length_usec);
}
