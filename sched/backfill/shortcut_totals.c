/* sched/backfill/shortcut_totals.c: see shortcut_totals.h. */
#include "sched/backfill/shortcut_totals.h"

#include "sched/backfill/gap_fill.h"
#include "sched/backfill/leaving.h"
#include "sched/backfill/memo.h"
#include "sched/backfill/plan_bounds.h"
#include "sched/backfill/shortcut_failures.h"
#include "sched/gres/gpu_shares.h"
#include "sched/job/preempt.h"
#include "sched/select/need.h"
#include "sched/state/account.h"
#include "sched/state/launch_retry.h"
#include "sched/state/plan.h"
#include "sched/state/queue.h"
#include "sched/state/recovery.h"
#include "sched/state/resv_index.h"
#include "sched/state/share.h"

enum { NODES_PER_STEP = 8, MINIMUM_SLOTS = 256, KIND_BITS = 9, KIND_SLOTS = 1 << KIND_BITS };

/* What is free on the nodes that have enough for one size class. */
struct sum {
	bool is_known;
	uint32_t nodes;
	struct sch_amounts total, most; /* MOST: on one node */
	int64_t length_usec;		/* these two: of a sum beside the plans */
	uint64_t load_version;
	bool has_yielding_plan; /* of a sum in the gaps */
};

struct size_class {
	struct sum now;	       /* whatever is planned */
	struct mu_bits nodes;  /* that make up that sum */
	struct mu_map sums;    /* beside the plans ahead, the longest first */
	struct mu_map in_gaps; /* beside those that do not yield; by QOS, and then likewise */
};

/* The rough minimum of one shape in the partition. */
struct minimum_slot {
	const struct sch_shape *shape;
	struct sch_minimum least;
};

/* Jobs that the totals judge alike. Those that ask for GPUs on each node are compared by these alone, because in a varied
 * queue hardly two jobs have the same shape. */
struct job_kind {
	const struct sch_str *qos;
	const struct sch_shape *shape; /* NULL if it has NODE_GPUS */
	uint64_t node_gpus;
	uint32_t nodes;
	bool has_quota;
};

struct known_kind {
	struct job_kind kind;
	uint64_t load_version;
	uint32_t epoch;
	struct sch_failure failure;
	int64_t may_fit_usec; /* the greatest length that was not ruled out */
};

struct sch_totals {
	struct size_class by_class[SCH_SIZE_CLASSES];
	uint32_t epoch;
	struct sch_amounts largest;
	bool oversubscribed;
	struct sch_gpu_defaults gpu_defaults;
	struct minimum_slot *minimums; /* MINIMUM_SLOTS of them, indexed by the ID of the shape */
	struct known_kind *kinds;      /* KIND_SLOTS of them */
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

	if (!q->totals) {
		q->totals = mu_arena_alloc(c->arena, sizeof(*q->totals));
		q->totals->largest = sch__largest_node(c->st, &q->part->nodes);
		q->totals->oversubscribed = sch__share_most_in(c->st, q->part->row->conf->name) > 1;
		q->totals->gpu_defaults = sch__gpu_defaults(c->st, q->part);
	}
	if (q->totals->epoch != epoch)
		forget_sums(q->totals);
	q->totals->epoch = epoch;
	return q->totals;
}

void sch__totals_done(struct sch_cycle *c)
{
	for (uint32_t i = 0; i < c->queue_count; i++)
		if (c->queue[i].totals)
			forget_sums(c->queue[i].totals);
}

/* ---- sums ---- */

static void add_node(struct sum *sum, const struct sch_amounts *free)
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

static bool covers(const struct sum *sum, const struct sch_minimum *least)
{
	struct sch_amounts node = least->node;

	node.devices = 0; /* The sums do not have them. */
	return sum->nodes >= least->nodes && sch__amounts_cover(&sum->total, &least->total) &&
	       sch__amounts_cover(&sum->most, &node);
}

/* Adds up NODES, and keeps of them those that have enough. The candidates of WITHOUT, which may be NULL, count as gone. */
static void add_up(struct sch_cycle *c, struct mu_bits *nodes, uint32_t size_class,
		   const struct sch_victim_list *without, struct sum *ret)
{
	struct sch_minimum least = sch__class_minimum(size_class);

	c->steps += mu_bits_count(nodes) / NODES_PER_STEP;
	for (uint32_t r = mu_bits_next(nodes, 0); r != UINT32_MAX; r = mu_bits_next(nodes, r + 1)) {
		struct sch_amounts free;

		if (sch__free_without(c, without, &least, c->st->by_rank[r], &free))
			add_node(ret, &free);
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
	if (c->st->plans.count && sch__class_minimum(size_class).node.gpus && !sch__has_shared_gpus(c->st))
		mu_bits_and(&k->nodes, &(c->line ? c->line->cache : sch__timeline_update(c->st))->with_whole);
	add_up(c, &k->nodes, size_class, NULL, &k->now);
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
			add_node(sum, &offer->free);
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
	    c->load_version - sum->load_version <= k->now.nodes / NODES_PER_STEP / NODES_PER_STEP)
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
	add_up(c, &nodes, sch__size_class(least), NULL, sum);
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

/* What is free once the candidates of one list, and the jobs that are leaving, are gone. */
struct freed {
	struct sum sum;
	struct mu_bits nodes; /* in the arena */
};

static const struct freed *freed_by(struct sch_cycle *c, struct sch_queue *q,
				    const struct sch_victim_list *list, const struct sch_minimum *least)
{
	struct freed *freed =
	    SCH_MEMO(c, struct freed, SCH_ASK_TOTALS_WITHOUT_VICTIMS, (uintptr_t)q, (uintptr_t)list,
		     sch__size_class(least), sch__leaving(c)->count, c->decision.preemptions.count);

	if (freed->sum.is_known)
		return freed;
	size_t trial = sch__journal_begin(&c->journal);

	freed->nodes = sch__cycle_bits(c);
	for (uint32_t i = 0; i < freed->nodes.words && i < q->part->nodes.words; i++)
		freed->nodes.word[i] = q->part->nodes.word[i];
	mu_bits_and(&freed->nodes, &c->st->usable);
	sch__remove_leaving(c, SCH_FROM_NODES);
	add_up(c, &freed->nodes, sch__size_class(least), list, &freed->sum);
	sch__journal_rollback(&c->journal, trial);
	return freed;
}

bool sch__may_preempt(struct sch_cycle *c, struct sch_queue *q, const struct sch_job *job,
		      enum sch_victim_kind victims, const struct sch_minimum *least)
{
	const struct sch_victim_list *list = sch__victim_list(c, job, q->part, victims);

	if (!list || !sch__takes_shortcuts(c->st))
		return list != NULL;
	return covers(&freed_by(c, q, list, least)->sum, least);
}

const struct mu_bits *sch__room_without(struct sch_cycle *c, struct sch_queue *q, const struct sch_job *job,
					enum sch_victim_kind victims, const struct sch_request *request)
{
	/* Where a job has a block to itself, victims on the nodes without room may help, too. */
	if (!sch__takes_shortcuts(c->st) || request->need.blocks_guarded)
		return NULL;
	const struct sch_victim_list *list = sch__victim_list(c, job, q->part, victims);

	return list ? &freed_by(c, q, list, &request->least)->nodes : NULL;
}

/* ---- jobs deep in the queue ---- */

/* As the minimum of its request, or less, at a fraction of the cost. */
static struct sch_minimum rough_minimum(struct sch_cycle *c, struct sch_queue *q, const struct sch_shape *s)
{
	const struct sch_totals *totals = totals_of(c, q);
	struct sch_need need = {.shape = s, .memory = c->st->config.memory};
	struct sch_resolved resolved;

	need.exclusive = s->exclusive && !totals->oversubscribed;
	sch__resolve_with(c->st, s, q->part, totals->gpu_defaults, &resolved);
	sch__need_amounts(&resolved, &need);
	return sch__minimum(&need, &totals->largest);
}

/* The minimum depends only on the shape, the partition and the state, which do not change during a slice. The pointer is
 * valid until the next call. The table has a fixed size, so that a queue of unique shapes needs no allocation per job. */
static const struct sch_minimum *cached_minimum(struct sch_cycle *c, struct sch_queue *q,
						const struct sch_shape *shape)
{
	struct sch_totals *totals = totals_of(c, q);

	if (!totals->minimums)
		totals->minimums = mu_arena_alloc(c->arena, MINIMUM_SLOTS * sizeof(*totals->minimums));
	struct minimum_slot *slot = &totals->minimums[shape->id % MINIMUM_SLOTS];

	if (slot->shape != shape)
		*slot = (struct minimum_slot){shape, rough_minimum(c, q, shape)};
	return &slot->least;
}

static int64_t shortest_length_usec(const struct sch_queue *q, const struct sch_job *job)
{
	return sch__length(sch__shortest_limit_sec(job, q->part));
}

bool sch__may_have_free_nodes(struct sch_cycle *c, struct sch_queue *q, const struct sch_job *job)
{
	return sch__rare(job)->resv_want ||
	       sch__may_fit_now(c, q, job, cached_minimum(c, q, job->shape), shortest_length_usec(q, job));
}

bool sch__may_start_within_quota(struct sch_cycle *c, struct sch_queue *q, const struct sch_job *job)
{
	if (!sch__takes_shortcuts(c->st) || sch__rare(job)->resv_want || sch__resume_is_expediting(job) ||
	    sch__resv_index(c->st)->has_active_magnetic)
		return true;
	const struct sch_minimum *least = cached_minimum(c, q, job->shape);

	return covers(&class_of(c, q, sch__size_class(least))->now, least);
}

static bool may_be_ruled_out(const struct sch_cycle *c, const struct sch_queue *q, const struct sch_job *job)
{
	bool is_deep = q->passed >= SCH_FULL_VISITS || c->st->scratch->shortcuts == SCH_SHORTCUTS_EAGER;

	if (!is_deep || !q->blocked || !c->st->config.backfill || !sch__takes_shortcuts(c->st))
		return false;
	if (job->plan_start_usec || job->het_count || sch__rare(job)->resv_want || job->shape->required ||
	    job->several_qos || sch__resume_is_expediting(job) || sch__read_notes(c, job->id)->is_replanned)
		return false;
	/* A visit might find that it is now the first job that waits for nodes, which always gets a plan. */
	if (!q->has_plan_for_nodes && job->reason != REASON_Priority)
		return false;
	return sch__reason_settled(job->reason) && !sch__resv_index(c->st)->has_active_magnetic;
}

static bool may_find_room(struct sch_cycle *c, struct sch_queue *q, const struct sch_job *job,
			  const struct sch_minimum *least, int64_t length_usec)
{
	return sch__may_fit_now(c, q, job, least, length_usec) || sch__may_fill_gap(c, q, job, least) ||
	       sch__may_preempt(c, q, job, SCH_LOWER_JOBS, least);
}

static bool is_same_kind(const struct job_kind *a, const struct job_kind *b)
{
	bool is_same_size = a->shape == b->shape && a->node_gpus == b->node_gpus && a->nodes == b->nodes;

	return is_same_size && a->qos == b->qos && a->has_quota == b->has_quota;
}

/* A miss can cost steps, so this uses no address or ID, which would differ in a state that was loaded. */
static size_t slot_of(const struct job_kind *kind)
{
	uint64_t size = kind->shape ? kind->shape->key.b[0] : (uint64_t)kind->nodes << 8 | kind->node_gpus;
	uint64_t qos = kind->qos ? kind->qos->len << 8 | (uint8_t)kind->qos->text[0] : 0;

	return (size << 17 | qos << 1 | kind->has_quota) * UINT64_C(0x9e3779b97f4a7c15) >> (64 - KIND_BITS);
}

/* NULL if more than its kind and its time limit may tell JOB from others. */
static struct known_kind *known_kind(struct sch_cycle *c, struct sch_queue *q, const struct sch_job *job)
{
	if (c->has_idle_victims || c->st->config.min_exempt_priority || sch__rare(job)->time_min_sec ||
	    sch__awaits_launch_retry(job) || may_have_plan_ahead(c, job))
		return NULL;
	struct sch_totals *totals = totals_of(c, q);
	const struct sch_shape *shape = job->shape;
	bool goes_by_gpus = shape->node_gpus && shape->ask_count == 1 && !shape->exclusive;
	struct job_kind kind = {.qos = job->qos,
				.has_quota = c->ledger && sch__ledger_leaf(c->ledger, job)->guarantees};

	if (goes_by_gpus) {
		kind.node_gpus = shape->node_gpus;
		kind.nodes = shape->nodes_min;
	} else {
		kind.shape = shape;
	}
	if (!totals->kinds)
		totals->kinds = mu_arena_alloc(c->arena, KIND_SLOTS * sizeof(*totals->kinds));
	struct known_kind *known = &totals->kinds[slot_of(&kind)];

	if (!is_same_kind(&known->kind, &kind) || known->epoch != totals->epoch ||
	    known->load_version != c->load_version)
		*known = (struct known_kind){kind, c->load_version, .epoch = totals->epoch};
	return known;
}

/* Whether the totals have no room for any job of the kind and length of JOB. */
static bool kind_lacks_room(struct sch_cycle *c, struct sch_queue *q, const struct sch_job *job,
			    int64_t length_usec)
{
	struct known_kind *known = known_kind(c, q, job);

	if (!known || length_usec <= known->may_fit_usec)
		return false;
	if (sch__has_failed(&known->failure, length_usec))
		return true;
	struct sch_minimum gpus = {.node.gpus = (int64_t)known->kind.node_gpus, .nodes = known->kind.nodes};

	if (may_find_room(c, q, job, known->kind.shape ? cached_minimum(c, q, job->shape) : &gpus,
			  length_usec)) {
		known->may_fit_usec = length_usec;
		return false;
	}
	/* With WITHIN, the victims depend on the job's priority. */
	if (!sch__preempt_within(c->st, sch__qos(c->st, sch__text(job->qos))))
		known->failure.length_usec = length_usec;
	return true;
}

bool sch__totals_rule_out(struct sch_cycle *c, struct sch_queue *q, const struct sch_job *job)
{
	if (!may_be_ruled_out(c, q, job) || (sch__plans_in(c, q, job) && sch__may_add_plan(c, q, job, NULL)))
		return false;
	int64_t length_usec = shortest_length_usec(q, job);

	return kind_lacks_room(c, q, job, length_usec) ||
	       !may_find_room(c, q, job, cached_minimum(c, q, job->shape), length_usec);
}

bool sch__totals_rule_out_rest(struct sch_cycle *c, struct sch_queue *q)
{
	if (!sch__takes_shortcuts(c->st) || !q->blocked || c->has_idle_victims ||
	    sch__may_have_lower_jobs(c->st, q->part))
		return false;
	return !mu_bits_intersects(&q->part->nodes, &c->available) && sch__no_more_plans(c, q);
}
