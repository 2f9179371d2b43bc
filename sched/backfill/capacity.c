/* sched/backfill/capacity.c: see capacity.h. */
#include "sched/backfill/capacity.h"

#include "sched/backfill/gap_fill.h"
#include "sched/backfill/plan_quota.h"
#include "sched/backfill/quota_turn.h"
#include "sched/backfill/victims.h"
#include "sched/needs/gpus.h"
#include "sched/state/partition.h"
#include "sched/state/plan.h"
#include "sched/state/queue.h"
#include "sched/state/resv_index.h"
#include "sched/state/share.h"

enum { NODES_PER_STEP = 8 };

/* What stays free from now on for LENGTH_USEC. */
struct free_sum {
	int64_t length_usec;
	uint64_t load_version;
	uint32_t nodes;
	struct sch_amounts total, most; /* MOST: on one node */
};

/* The nodes that have enough for one size class. RANK and NOW grow as the words of CANDIDATES are scanned. */
struct class_capacity {
	uint64_t *candidates; /* by rank */
	uint32_t words, scanned;
	uint32_t *rank, count; /* those that have it now */
	struct free_sum now;   /* whatever is planned */
	struct mu_map sums;    /* struct free_sum, longest first */
	bool known;
};

struct sch_capacity {
	struct class_capacity by_class[SCH_SIZE_CLASSES];
	uint32_t epoch;
	struct sch_amounts largest;
	bool oversubscribed;
	bool gpu_memory; /* DefMemPerGPU replaces the default memory of jobs with GPUs */
};

static void forget_sums(struct sch_capacity *capacity)
{
	for (struct class_capacity *k = capacity->by_class; k < capacity->by_class + SCH_SIZE_CLASSES; k++) {
		mu_map_clear(&k->sums);
		k->known = false;
	}
}

static struct sch_capacity *capacity_of(struct sch_cycle *c, struct sch_queue *q)
{
	uint32_t epoch = c->line ? c->line->epoch : 0;

	if (!q->capacity) {
		q->capacity = mu_arena_alloc(c->arena, sizeof(*q->capacity));
		q->capacity->largest = sch__largest_node(c->st, &q->part->nodes);
		q->capacity->oversubscribed = sch__share_most_in(c->st, q->part->row->conf->name) > 1;
		q->capacity->gpu_memory =
		    sch__job_default(c->st, q->part, MU_PARTITION_EXTRA_DefMemPerGPU) != 0;
	}
	if (q->capacity->epoch != epoch)
		forget_sums(q->capacity);
	q->capacity->epoch = epoch;
	return q->capacity;
}

void sch__capacity_done(struct sch_cycle *c)
{
	for (uint32_t i = 0; i < c->queue_count; i++)
		if (c->queue[i].capacity)
			forget_sums(c->queue[i].capacity);
}

/* ---- the totals ---- */

static void add_node(struct free_sum *sum, const struct sch_amounts *free)
{
	sum->nodes++;
	sch__amounts_add(&sum->total, free, 1);
	if (free->cpus > sum->most.cpus)
		sum->most.cpus = free->cpus;
	if (free->gpus > sum->most.gpus)
		sum->most.gpus = free->gpus;
	if (free->mem_mib > sum->most.mem_mib)
		sum->most.mem_mib = free->mem_mib;
}

static bool covers(const struct free_sum *sum, const struct sch_minimum *least)
{
	struct sch_amounts node = least->node;

	node.devices = 0; /* The sums do not have them. */
	return sum->nodes >= least->nodes && sch__amounts_cover(&sum->total, &least->total) &&
	       sch__amounts_cover(&sum->most, &node);
}

/* Adds the nodes of the next word. Without OVERLAY they count as they are in the state. */
static void scan_word(const struct sch_state *st, const struct sch_overlay *overlay, struct class_capacity *k,
		      uint32_t size_class)
{
	struct sch_minimum least = sch__class_minimum(size_class);
	uint32_t w = k->scanned++;

	for (uint64_t rest = k->candidates[w]; rest; rest &= rest - 1) {
		const struct sch_node *n = st->by_rank[w * 64 + (uint32_t)__builtin_ctzll(rest)];
		const struct sch_room *room = overlay ? sch__overlay_see(overlay, n) : &n->room;
		struct sch_amounts free;

		if (!sch__free_in_room(st, &least, n, room, &free))
			continue;
		k->rank[k->count++] = n->rank;
		add_node(&k->now, &free);
	}
}

/* The class is as of this call. If the slice has changed no node yet, the state keeps that view, so the scan can wait
 * until a job needs it: on a large cluster with free nodes, most cycles need only the first few. The steps are charged
 * for the whole scan either way. */
static struct class_capacity *class_of(struct sch_cycle *c, struct sch_queue *q, uint32_t size_class)
{
	struct class_capacity *k = &capacity_of(c, q)->by_class[size_class];
	const struct mu_bits *nodes = &q->part->nodes;
	uint32_t looks = 0;

	if (k->known)
		return k;
	bool is_setup = !k->rank;

	if (is_setup) {
		k->rank = mu_arena_reserve(c->arena, c->st->node_count * sizeof(*k->rank));
		k->candidates = mu_arena_reserve(c->arena, nodes->words * sizeof(*k->candidates));
	}
	*k = (struct class_capacity){.candidates = k->candidates, .rank = k->rank, .known = true};
	for (; k->words < nodes->words && k->words < c->available.words; k->words++) {
		k->candidates[k->words] = nodes->word[k->words] & c->available.word[k->words];
		looks += (uint32_t)__builtin_popcountll(k->candidates[k->words]);
	}
	while ((c->overlay.used_count || c->overlay.line) && k->scanned < k->words)
		scan_word(c->st, &c->overlay, k, size_class);
	c->steps += looks / NODES_PER_STEP;
	if (is_setup)
		c->setup += looks / NODES_PER_STEP;
	return k;
}

static const struct free_sum *add_up(struct sch_cycle *c, struct class_capacity *k, uint32_t size_class,
				     int64_t length_usec)
{
	struct sch_view ahead = {.rank = c->at, .plans = SCH_SEE_ONLY_AHEAD};
	struct sch_start_range now = {c->now_usec, c->now_usec + 1, length_usec};
	struct sch_minimum least = sch__class_minimum(size_class);
	struct free_sum *sum = mu_arena_alloc(c->arena, sizeof(*sum));
	struct sch_line *line = sch__cycle_line(c);

	least.flexible = true;
	sum->length_usec = length_usec;
	sum->load_version = c->load_version;
	for (uint32_t i = 0; i < k->count; i++) {
		uint32_t count;
		const struct sch_offer *offer =
		    sch__node_offers(line, &ahead, &least, c->st->by_rank[k->rank[i]], &now, &count);

		if (count)
			add_node(sum, &offer->free);
	}
	mu_map_put_u64(&k->sums, (uint64_t)(INT64_MAX - length_usec), sum);
	return sum;
}

/* A sum for a shorter time, or from before the latest starts and plans, is an upper bound too. A new one is made only
 * if that does not rule the job out. */
static bool sums_cover(struct sch_cycle *c, struct class_capacity *k, const struct sch_minimum *least,
		       int64_t length_usec)
{
	const struct free_sum *sum = mu_map_next_u64(&k->sums, (uint64_t)(INT64_MAX - length_usec), NULL);

	if (sum && !covers(sum, least))
		return false;
	if (sum && sum->length_usec == length_usec && sum->load_version == c->load_version)
		return true;
	/* Where jobs start one after the other, selecting their nodes costs less than adding up again. */
	if (sum && c->load_version - sum->load_version < k->count / NODES_PER_STEP / NODES_PER_STEP &&
	    sum->length_usec == length_usec)
		return true;
	return covers(add_up(c, k, sch__size_class(least), length_usec), least);
}

bool sch__may_fit_now(struct sch_cycle *c, struct sch_queue *q, const struct sch_job *job,
		      const struct sch_minimum *least, int64_t length_usec)
{
	if (!sch__takes_shortcuts(c->st))
		return true;
	uint32_t size_class = sch__size_class(least);
	struct class_capacity *k = class_of(c, q, size_class);

	while (!covers(&k->now, least)) {
		if (k->scanned == k->words)
			return false;
		scan_word(c->st, NULL, k, size_class);
	}
	/* The sums would count the job's own plan in another partition against it. */
	bool may_have_own_plan = job->shape->part_count > 1 && sch__cycle_plans(c, job).count;

	if (!q->pool->plans_ahead || may_have_own_plan)
		return true;
	while (k->scanned < k->words)
		scan_word(c->st, NULL, k, size_class);
	return sums_cover(c, k, least, length_usec);
}

/* ---- jobs deep in the queue ---- */

/* As the minimum of its request, or less, at a fraction of the cost. */
static struct sch_minimum rough_minimum(const struct sch_state *st, const struct sch_queue *q,
					const struct sch_shape *s)
{
	struct sch_need need = {.shape = s, .memory = st->config.memory};
	bool has_gpus = s->node_gpus || s->task_gpus || s->job_gpus;
	bool has_default = s->mem_kind == SCH_MEM_NONE || s->mem_kind == SCH_MEM_GPU;

	need.exclusive = s->exclusive && !q->capacity->oversubscribed;
	if (!(has_gpus && has_default && q->capacity->gpu_memory))
		sch__part_mem(st, q->part, s->mem_kind, s->mem_mib, &need.mem_kind, &need.mem_mib);
	return sch__minimum(&need, &q->capacity->largest);
}

static bool may_be_ruled_out(const struct sch_cycle *c, const struct sch_queue *q, const struct sch_job *job)
{
	bool is_deep = q->passed >= SCH_FULL_VISITS || c->st->scratch->shortcuts == SCH_SHORTCUTS_EAGER;

	if (!sch__takes_shortcuts(c->st) || !is_deep || !q->blocked || !c->st->config.backfill)
		return false;
	if (job->plan_start_usec || job->het_count || sch__rare(job)->resv_want || job->shape->required ||
	    job->several_qos)
		return false;
	if (job->shape->part_count > 1 && sch__cycle_plans(c, job).count)
		return false;
	return sch__reason_settled(job->reason) && !sch__resv_index(c->st)->has_active_magnetic;
}

bool sch__capacity_rules_out(struct sch_cycle *c, struct sch_queue *q, const struct sch_job *job)
{
	if (!may_be_ruled_out(c, q, job) || (sch__plans_in(c, q, job) && sch__may_add_plan(c, q, job, NULL)))
		return false;
	bool shortens = sch__job_limit_may(job, q->part, sch__rare(job)->time_min_sec);
	int64_t length_usec =
	    sch__length(shortens ? sch__rare(job)->time_min_sec : sch__job_limit_in(job, q->part));

	capacity_of(c, q);
	struct sch_minimum least = rough_minimum(c->st, q, job->shape);
	bool may_find_room =
	    sch__may_fit_now(c, q, job, &least, length_usec) ||
	    sch__may_fill_gap(c, q, job, &least, sch__length(sch__job_limit_in(job, q->part))) ||
	    sch__may_preempt(c, job, q->part, &least);

	return !may_find_room || sch__waits_behind_turn(c, job, q->part);
}
