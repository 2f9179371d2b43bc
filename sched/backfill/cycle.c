/* sched/backfill/cycle.c: see cycle.h. */
#include "sched/backfill/cycle.h"

#include <assert.h>

#include "proto/config/keys.h"
#include "sched/backfill/fold.h"
#include "sched/backfill/responsive_plans.h"
#include "sched/policy/limit.h"
#include "sched/policy/quota_ledger.h"
#include "sched/select/filter.h"
#include "sched/state/array.h"
#include "sched/state/demand.h"
#include "sched/state/het_lookup.h"
#include "sched/state/job_ids.h"
#include "sched/state/plan.h"
#include "sched/state/power_index.h"
#include "sched/state/queue.h"
#include "sched/state/work.h"

enum { CACHE_LINE_BYTES = 64 };
/* Applying a decision is not divided into slices, and takes some 10 microseconds for each row. */
enum { SLICE_ROWS = 1500 };

/* What this slice has started of a job or of an array. */
struct sch_started {
	uint32_t count;
	uint32_t next; /* the ordinal from which on no task has started */
};

/* ---- the slice ---- */

static void open_queues(struct sch_cycle *c)
{
	const Mu__ClusterRow *cluster = c->st->cluster;

	c->queue_count = c->st->part_count;
	c->queue = mu_arena_alloc(c->arena, (c->queue_count + 1) * sizeof(c->queue[0]));
	for (uint32_t i = 0; i < c->queue_count; i++) {
		c->queue[i].part = c->st->part[i];
		c->queue[i].tier = sch__tier(c->st->part[i]);
		c->queue[i].seen_key = i < cluster->n_seen ? cluster->seen[i] : 0;
	}
}

void sch__cycle_open(struct sch_cycle *c, const struct sch_state *st, uint32_t budget, struct mu_arena *arena)
{
	const Mu__Config *config = sch__conf(st);

	*c = (struct sch_cycle){.st = st,
				.arena = arena,
				.now_usec = st->cluster->now_usec,
				.window_end_usec = st->cluster->now_usec + st->config.bf_window_usec,
				.personal = sch__personal(st),
				.budget = budget ? budget : 1,
				.at.tier = UINT32_MAX,
				.extra.arena = arena,
				.limits = {st, arena, &c->steps}};
	if (config->plan_options)
		c->min_age_usec = mu_conf_SchedulerParameters_bf_min_age_reserve(config) * SCH_USEC;
	sch__overlay_init(&c->overlay, st, arena);
	mu_bits_copy(&c->available, &st->open);
	c->by_shape = mu_arena_alloc(arena, (st->shape_id_cap + 1) * sizeof(void *));
	c->pick = mu_arena_reserve(arena, (st->node_count + 1) * sizeof(c->pick[0]));
	c->choices = mu_arena_reserve(arena, (st->resvs.count + 1) * sizeof(void *));
	c->ledger = sch__ledger_open(st, arena);
	open_queues(c);
}

void sch__cycle_close(struct sch_cycle *c)
{
	struct mu_bits *bits[] = {&c->available, &c->set_aside,	  &c->awaited,
				  &c->named,	 &c->planned_for, &c->array_nodes};
	struct mu_map *maps[] = {&c->is_replanned, &c->started,	    &c->arrays,
				 &c->extra.tally,  &c->preempted,   &c->user_plans,
				 &c->resv_masks,   &c->limit_stops, &c->waiter_sizes};

	for (size_t i = 0; i < c->requests.count; i++)
		sch__request_done(c->requests.v[i]);
	for (uint32_t i = 0; i < c->queue_count; i++) {
		mu_map_clear(&c->queue[i].stops);
		mu_map_clear(&c->queue[i].limit_groups);
		mu_map_clear(&c->queue[i].kind_heads);
	}
	for (size_t i = 0; i < sizeof bits / sizeof(void *); i++)
		mu_bits_free(bits[i]);
	for (size_t i = 0; i < sizeof maps / sizeof(void *); i++)
		mu_map_clear(maps[i]);
	sch__ledger_close(c->ledger);
	sch__limit_line_done(&c->limits);
	sch__overlay_free(&c->overlay);
}

void sch__list_add(struct sch_cycle *c, struct sch_list *list, void *item)
{
	if (list->count == list->cap) {
		void **old = list->v;

		list->cap = list->cap ? 2 * list->cap : 16;
		list->v = mu_arena_reserve(c->arena, list->cap * sizeof(void *));
		if (list->count)
			memcpy(list->v, old, list->count * sizeof(void *));
	}
	list->v[list->count++] = item;
}

void sch__cycle_charge(struct sch_cycle *c, size_t bytes, uint32_t rows)
{
	c->bytes += bytes;
	c->rows += rows;
}

bool sch__cycle_is_full(const struct sch_cycle *c)
{
	return c->bytes >= SCH_SLICE_BYTES || c->rows >= SLICE_ROWS;
}

bool sch__cycle_exhausted(const struct sch_cycle *c)
{
	uint64_t budget = c->budget;

	/* A slice that has nothing to say yet goes on for a while: it would be an entry for its place alone. */
	if (!c->bytes) {
		uint64_t more = c->budget * (SCH_QUIET_BUDGETS - 1);

		budget += more < SCH_QUIET_EXTRA_STEPS ? more : SCH_QUIET_EXTRA_STEPS;
	}
	if (c->setup > SCH_LONG_SETUP_STEPS && c->setup > budget)
		budget = c->setup;
	return c->steps - c->setup >= budget || sch__cycle_is_full(c);
}

/* ---- queues ---- */

struct sch_queue *sch__queue_of(const struct sch_cycle *c, const struct sch_part *part)
{
	uint32_t i = part->order < c->queue_count && c->queue[part->order].part == part ? part->order : 0;

	while (c->queue[i].part != part) {
		i++;
		assert(i < c->queue_count);
	}
	return &c->queue[i];
}

bool sch__queue_is_open(const struct sch_queue *q)
{
	return q->part->state == SCH_PART_UP || q->part->state == SCH_PART_DRAIN;
}

/* Passing over a deep queue is bound by memory latency. This prefetches what the quick test reads. */
static void read_batch(struct sch_queue *q)
{
	q->batch_next = 0;
	for (q->batch_count = 0; q->batch_count < SCH_QUEUE_BATCH; q->batch_count++) {
		struct sch_job *job = mu_map_walk_next_u64(&q->rest, &q->batch_key[q->batch_count]);

		if (!job)
			break;
		q->batch[q->batch_count] = job;
		__builtin_prefetch(&job->het_count);
		__builtin_prefetch(&job->shape);
		__builtin_prefetch(&job->priority);
		__builtin_prefetch(&job->time_limit_sec);
		__builtin_prefetch(&job->plan_start_usec);
		__builtin_prefetch(&job->rare);
	}
	for (uint32_t i = 0; i < q->batch_count; i++)
		for (size_t at = 0; at < sizeof(struct sch_shape); at += CACHE_LINE_BYTES)
			__builtin_prefetch((const char *)q->batch[i]->shape + at);
}

void sch__queue_advance(struct sch_queue *q)
{
	if (q->batch_next == q->batch_count)
		read_batch(q);
	q->head = q->batch_count ? q->batch[q->batch_next] : NULL;
	if (q->head)
		q->head_key = q->batch_key[q->batch_next++];
}

void sch__queue_seek(struct sch_queue *q, uint64_t key)
{
	mu_map_walk_from_u64(&q->rest, &q->part->queue, key);
	q->batch_next = q->batch_count;
	sch__queue_advance(q);
}

bool sch__cycle_has_passed(const struct sch_cycle *c, const struct sch_queue *q, const struct sch_job *job)
{
	struct sch_rank rank = sch__rank(c->st, job, q->part);

	if (rank.tier == c->at.tier && rank.key == c->at.key)
		return q < c->queue + c->at_queue;
	return sch__is_ahead(&rank, &c->at);
}

/* ---- requests ---- */

static bool too_few_may_be_powered(const struct sch_state *st, const struct sch_request *r,
				   struct mu_bits *up)
{
	uint32_t headroom = sch__power_headroom(st);

	mu_bits_andnot(up, &st->asleep);
	if (headroom)
		return (uint64_t)mu_bits_count(up) + headroom < r->need.shape->nodes_min;
	return sch__feasible(st, &r->need, r->need.part, up, &r->required) != 0;
}

/* Whether R, which names no nodes, needs more than its partition has in service. As in Slurm, the reason then lists none. */
static bool partition_lacks_nodes(const struct sch_state *st, const struct sch_request *r)
{
	MU_CLEANUP(mu_bits_free) struct mu_bits up = {0};

	if (mu_bits_count(&r->required))
		return false;
	mu_bits_copy(&up, &r->need.part->nodes);
	mu_bits_and(&up, &st->usable);
	return mu_bits_count(&up) < r->need.shape->nodes_min;
}

static void find_request_obstacle(struct sch_cycle *c, struct sch_request_notes *notes)
{
	MU_CLEANUP(mu_bits_free) struct mu_bits up = {0};
	const struct sch_state *st = c->st;
	const struct sch_request *r = &notes->request;

	if (r->code == MU_ENODECOUNT) {
		bool too_many = r->need.shape->nodes_min > mu_bits_count(&r->need.part->nodes);

		notes->reason = too_many ? REASON_PartitionConfig : REASON_PartitionNodeLimit;
		return;
	}
	if (r->code) {
		notes->reason = REASON_BadConstraints;
		return;
	}
	mu_bits_copy(&up, &r->nodes);
	mu_bits_and(&up, &st->usable);
	bool all_up = memcmp(up.word, r->nodes.word, r->nodes.words * sizeof(up.word[0])) == 0;

	if (!all_up && sch__feasible(st, &r->need, r->need.part, &up, &r->required)) {
		notes->reason = REASON_ReqNodeNotAvail;
		if (!partition_lacks_nodes(st, r))
			notes->detail = sch__fold_unavailable(st, &r->nodes, &r->required, c->arena);
	} else if (st->config.max_powered_nodes && sch__power_saves(st) &&
		   too_few_may_be_powered(st, r, &up)) {
		notes->reason = REASON_MaxPoweredUpNodes;
	}
}

const struct sch_request *sch__cycle_request(struct sch_cycle *c, const struct sch_job *job,
					     const struct sch_part *part)
{
	enum { STEPS_PER_REQUEST = 8 };
	struct sch_request_terms terms = sch__request_terms(c->st, job, part), key = terms;
	struct sch_request_notes **first = &c->by_shape[job->shape->id], *notes = *first;

	if (!c->personal)
		key.uid = 0;
	while (notes && (notes->request.need.part != part || memcmp(&notes->terms, &key, sizeof key) != 0))
		notes = notes->next;
	if (notes)
		return &notes->request;
	notes = mu_arena_alloc(c->arena, sizeof(*notes));
	notes->terms = key;
	notes->next = *first;
	*first = notes;
	sch__request_init(c->st, job->shape, part, &terms, c->arena, &notes->request);
	notes->request.notes = notes;
	sch__list_add(c, &c->requests, &notes->request);
	c->steps += STEPS_PER_REQUEST + c->st->classes.count + c->st->node_count / 512;
	find_request_obstacle(c, notes);
	return &notes->request;
}

struct sch_request *sch__cycle_copy_request(struct sch_cycle *c, const struct sch_request *request)
{
	struct sch_request_notes *notes = mu_arena_alloc(c->arena, sizeof(*notes));
	struct sch_request *copy = &notes->request;

	*copy = (struct sch_request){.need = request->need, .least = request->least, .notes = notes};
	mu_bits_copy(&copy->nodes, &request->nodes);
	mu_bits_copy(&copy->required, &request->required);
	notes->reason = request->notes->reason;
	notes->detail = request->notes->detail;
	sch__list_add(c, &c->requests, copy);
	return copy;
}

/* ---- the tasks of arrays ---- */

uint32_t sch__tasks_started(const struct sch_cycle *c, const struct sch_job *job)
{
	const struct sch_started *started = c->started.count ? mu_map_get_u64(&c->started, job->id) : NULL;

	return started ? started->count : 0;
}

bool sch__all_started(const struct sch_cycle *c, const struct sch_job *job)
{
	return sch__tasks_started(c, job) >= sch__job_size(job);
}

static uint32_t throttle_room(const struct sch_cycle *c, const struct sch_job *job)
{
	const struct sch_array *array = job->array;

	if (!array || !array->throttle)
		return UINT32_MAX;
	const struct sch_started *started = mu_map_get_u64(&c->arrays, array->id);
	uint64_t active = (uint64_t)array->active + (started ? started->count : 0);

	return active < array->throttle ? array->throttle - (uint32_t)active : 0;
}

uint32_t sch__tasks_ready(const struct sch_cycle *c, const struct sch_job *job)
{
	uint32_t left = sch__job_size(job) - sch__tasks_started(c, job), room = throttle_room(c, job);

	return left < room ? left : room;
}

static struct sch_started *started_of(struct sch_cycle *c, struct mu_map *map, uint32_t id)
{
	struct sch_started *started = mu_map_get_u64(map, id);

	if (!started) {
		started = mu_arena_alloc(c->arena, sizeof(*started));
		mu_map_put_u64(map, id, started);
	}
	return started;
}

void sch__take_task(struct sch_cycle *c, const struct sch_job *job, Mu__Start *start)
{
	struct sch_started *started = started_of(c, &c->started, job->id);

	started->count++;
	if (!job->array)
		return;
	started_of(c, &c->arrays, job->array->id)->count++;
	start->has_task_index = true;
	start->task_index = job->task;
	if (!job->tasks)
		return;
	uint32_t ordinal = mu_runs_next(job->tasks, started->next);

	start->task_index = mu_tasks_index(&job->array->tasks, ordinal);
	started->next = ordinal + 1;
	if (started->count < job->tasks->total) /* The last task keeps the ID. */
		c->ids++;
}

/* ---- jobs ---- */

static uint32_t quota_obstacle(const struct sch_cycle *c, const struct sch_job *job,
			       const struct sch_part *part)
{
	struct sch_quota_load load;

	if (!c->ledger || sch__rare(job)->resv_want)
		return REASON_None;
	if (!c->ledger->tree->has_limits && !c->ledger->awaited && !sch__refuses_to_borrow(c->st, job))
		return REASON_None;
	sch__ledger_estimate(c->ledger, job, part, &load);
	return sch__ledger_refusal(c->ledger, &(struct sch_quota_question){.job = job, .load = &load});
}

uint32_t sch__cycle_obstacle(const struct sch_cycle *c, const struct sch_job *job,
			     const struct sch_part *part)
{
	const struct sch_state *st = c->st;
	struct sch_demand demand;

	if (sch__waits_for_fence(st, job))
		return REASON_Cleaning;
	uint32_t reason = sch__part_reason(st, job, part);

	if (!reason)
		reason = sch__access_lost(st, job, part);
	if (reason)
		return reason;
	if (sch__below_threshold(st, job))
		return REASON_QOSUsageThreshold;
	if (!throttle_room(c, job))
		return REASON_JobArrayTaskLimit;
	if (st->accounts.policy.limits) {
		sch__demand_waiting(st, job, part, &demand);
		reason = sch__limit_start(st, job, part, &demand, job->time_limit_sec, &c->extra);
	}
	return reason ? reason : quota_obstacle(c, job, part);
}

void sch__cycle_reason(struct sch_cycle *c, const struct sch_queue *q, const struct sch_job *job,
		       uint32_t reason, const char *detail)
{
	if (sch__first_part(c->st, job) != q->part)
		return;
	for (uint32_t k = 0; k < sch__het_size(job); k++) {
		const struct sch_job *component = k ? sch__het_part(c->st, job, k) : job;

		if (component->reason == reason && sch__same(sch__text(component->reason_detail), detail))
			continue;
		Mu__ReasonSet *set = mu_arena_reserve(c->arena, sizeof(*set));

		mu__reason_set__init(set);
		SCH_SET(set, job, component->id);
		SCH_SET(set, reason, reason);
		set->detail = (char *)detail;
		sch__list_add(c, &c->reasons, set);
		sch__cycle_charge(c, 10 + (detail ? strlen(detail) : 0), 1);
	}
}

bool sch__cycle_withholds(const struct sch_cycle *c, const struct sch_job *job)
{
	for (uint32_t k = 0; k < sch__het_size(job); k++) {
		const struct sch_job *component = k ? sch__het_part(c->st, job, k) : job;

		if (component->due_key && component->due_key <= c->now_usec)
			return true;
	}
	return sch__work_withholds(c->st, job);
}

/* ---- the timeline ---- */

struct sch_line *sch__cycle_line(struct sch_cycle *c)
{
	if (c->line)
		return c->line;
	uint64_t steps_before = c->steps;

	c->line = mu_arena_reserve(c->arena, sizeof(*c->line));
	sch__line_init(c->line, &c->overlay, c->arena, &c->steps);
	for (size_t i = 0; i < c->begun.count; i++) {
		const struct sch_begun *b = c->begun.v[i];

		sch__line_ends(c->line, b->node, b->job, b->part, b->row, b->exclusive, b->until_usec);
	}
	sch__mark_firm_plans(c->line);
	c->setup += c->steps - steps_before;
	c->line->setup_steps = &c->setup;
	return c->line;
}

struct sch_view sch__cycle_view(const struct sch_cycle *c, const struct sch_scope *scope,
				const struct sch_job *job, const struct sch_part *part,
				const struct sch_resv *resv)
{
	struct sch_view view = sch__view(c->st, job, part, resv);

	/* A job that no cycle has seen takes its place in the queue, also before jobs of equal priority. */
	if (scope->urgent || scope->fills_gap)
		view.plans = SCH_SEE_CLAIMS;
	else if (job->reason == REASON_None && !job->plan_start_usec)
		view.plans = SCH_SEE_AHEAD;
	return view;
}

struct sch_plan_summary sch__cycle_plans(const struct sch_cycle *c, const struct sch_job *job)
{
	struct sch_plan_summary summary = {0};

	if (c->line) {
		const struct sch_plan *first = sch__line_plans(c->line, job->id);

		for (const struct sch_plan *plan = first; plan; plan = plan->next) {
			summary.count++;
			if (plan->claim)
				summary.claims++;
		}
		if (first) {
			summary.part = first->part;
			summary.start_usec = first->start_usec;
		}
	} else if (job->plan_start_usec) {
		summary = (struct sch_plan_summary){sch__plan_part(c->st, job), job->plan_start_usec,
						    .count = sch__plan_count(job)};
		while (job->plan_claim && summary.claims < summary.count &&
		       sch__task_plan(job, summary.claims).claim)
			summary.claims++;
	}
	return summary;
}
