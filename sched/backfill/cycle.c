/* sched/backfill/cycle.c: see cycle.h. */
#include "sched/backfill/cycle.h"

#include <assert.h>

#include "sched/backfill/responsive_plans.h"
#include "sched/policy/limit.h"
#include "sched/select/stored_plans.h"
#include "sched/state/access.h"
#include "sched/state/demand.h"
#include "sched/state/het_lookup.h"
#include "sched/state/launch_retry.h"
#include "sched/state/plan.h"
#include "sched/state/precedence.h"
#include "sched/state/queue.h"
#include "sched/state/work.h"

/* Applying a decision is not divided into slices, and takes some 10 microseconds for each row. */
enum { SLICE_ROWS = 1500 };

/* ---- the slice ---- */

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

void sch__decision_add(struct sch_cycle *c, struct sch_list *list, void *item, size_t bytes, uint32_t rows)
{
	sch__list_add(c, list, item);
	c->decision.bytes += bytes;
	c->decision.rows += rows;
}

struct mu_bits sch__cycle_bits(const struct sch_cycle *c)
{
	uint32_t words = c->st->node_count / 64 + 1;

	return (struct mu_bits){mu_arena_alloc(c->arena, words * sizeof(uint64_t)), words};
}

bool sch__cycle_is_full(const struct sch_cycle *c)
{
	return c->decision.bytes >= SCH_SLICE_BYTES || c->decision.rows >= SLICE_ROWS;
}

void sch__note_freed(struct sch_cycle *c, bool with_limits)
{
	c->freed.anything++;
	if (with_limits)
		c->freed.limits++;
}

bool sch__cycle_exhausted(const struct sch_cycle *c)
{
	uint64_t budget = c->budget;

	/* A slice that has nothing to say yet goes on for a while: it would be an entry for its place alone. */
	if (!c->decision.bytes) {
		uint64_t more = c->budget * (SCH_QUIET_BUDGETS - 1);

		budget += more < SCH_QUIET_EXTRA_STEPS ? more : SCH_QUIET_EXTRA_STEPS;
	}
	if (c->setup > SCH_LONG_SETUP_STEPS && c->setup > budget)
		budget = c->setup;
	return c->steps - c->setup >= budget || sch__cycle_is_full(c);
}

void sch__without_lost_nodes(const struct sch_cycle *c, struct mu_bits *nodes)
{
	for (size_t i = 0; i < c->decision.lost.count; i++)
		mu_bits_clear(nodes,
			      sch__node(c->st, ((const Mu__NodeLost *)c->decision.lost.v[i])->node)->rank);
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

bool sch__queue_gives_turns(const struct sch_cycle *c, const struct sch_queue *q)
{
	return sch__queue_is_open(q) && (c->st->config.backfill || !q->blocked);
}

static void stop_at(const struct sch_cycle *c, struct sch_queue *q, const struct sch_job *job)
{
	bool is_here = job->shape->part_count == 1 ? job->queued
						   : mu_map_get_u64(&q->part->class_of_job, job->id) != NULL;

	if (is_here)
		sch__walk_stop_at(&q->walk, job, sch__queue_key_in(c->st, job, q->part));
}

void sch__queue_seek(struct sch_cycle *c, struct sch_queue *q, uint64_t key)
{
	struct mu_map_walk walk;
	uint64_t id = 0;

	q->walk.from_key = key;
	mu_map_walk_from_u64(&walk, &c->st->plans, 0);
	for (const struct sch_job *job; q->part->queue.count && (job = mu_map_walk_next_u64(&walk, &id));)
		if (job->shape->part_count > 1 || job->shape->first == q->part)
			stop_at(c, q, job);
	sch__walk_open(&q->walk, q->part, key, c->arena);
}

void sch__single_out(struct sch_cycle *c, const struct sch_job *job)
{
	sch__notes(c, job->id)->is_touched = true;
	for (uint32_t i = 0; !job->plan_start_usec && i < job->shape->part_count; i++) {
		const struct sch_part *part = sch__part(c->st, job->shape->part[i]->text);
		struct sch_queue *q = part ? sch__queue_of(c, part) : NULL;

		if (!q || q->walk.head == job)
			continue;
		stop_at(c, q, job);
		c->has_new_stops = true;
	}
}

bool sch__tries_first(const struct sch_cycle *c, const struct sch_job *job, const struct sch_queue *a,
		      const struct sch_queue *b)
{
	for (uint32_t i = 0; i < job->shape->part_count; i++) {
		const struct sch_part *part = sch__part(c->st, job->shape->part[i]->text);

		if (part == a->part || part == b->part)
			return part != b->part;
	}
	return a < b;
}

bool sch__cycle_has_passed(const struct sch_cycle *c, const struct sch_queue *q, const struct sch_job *job)
{
	struct sch_rank rank = sch__rank(c->st, job, q->part);

	if (rank.tier == c->at.tier && rank.key == c->at.key)
		return c->at_queue == c->queue_count || sch__tries_first(c, job, q, &c->queue[c->at_queue]);
	return sch__is_ahead(&rank, &c->at);
}

/* ---- notes, and the tasks of arrays ---- */

struct sch_job_notes *sch__notes(struct sch_cycle *c, uint32_t id)
{
	c->noted[id / 64 % SCH_NOTED_WORDS] |= UINT64_C(1) << id % 64;
	return sch__table_record(&c->jobs, c->arena, &(uint64_t){id}, 1, sizeof(struct sch_job_notes));
}

const struct sch_job_notes *sch__read_notes(const struct sch_cycle *c, uint32_t id)
{
	static const struct sch_job_notes none;

	if (!(c->noted[id / 64 % SCH_NOTED_WORDS] >> id % 64 & 1))
		return &none;
	const struct sch_job_notes *notes = sch__table_get(&c->jobs, &(uint64_t){id}, 1);

	return notes ? notes : &none;
}

uint32_t sch__tasks_started(const struct sch_cycle *c, const struct sch_job *job)
{
	return sch__read_notes(c, job->id)->started;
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
	const struct sch_job_notes *notes = sch__read_notes(c, array->id);
	uint64_t active = (uint64_t)sch__throttle_taken(job) + notes->array_started;

	if (!sch__awaits_launch_retry(job))
		active -= notes->retries_started; /* They are in both counts. */
	return active < array->throttle ? array->throttle - (uint32_t)active : 0;
}

uint32_t sch__tasks_ready(const struct sch_cycle *c, const struct sch_job *job)
{
	uint32_t left = sch__job_size(job) - sch__tasks_started(c, job), room = throttle_room(c, job);

	return left < room ? left : room;
}

void sch__take_task(struct sch_cycle *c, const struct sch_job *job, Mu__Start *start)
{
	struct sch_job_notes *notes = sch__notes(c, job->id);

	notes->started++;
	notes->is_touched = true;
	if (!job->array)
		return;
	sch__notes(c, job->array->id)->array_started++;
	if (job->is_array_retry)
		sch__notes(c, job->array->id)->retries_started++;
	start->has_task_index = true;
	start->task_index = job->task;
	if (!job->tasks)
		return;
	uint32_t ordinal = mu_runs_next(job->tasks, notes->next_task);

	start->task_index = mu_tasks_index(&job->array->tasks, ordinal);
	notes->next_task = ordinal + 1;
	if (notes->started < job->tasks->total) /* The last task keeps the ID. */
		c->decision.ids++;
}

/* ---- jobs ---- */

static uint32_t quota_obstacle(const struct sch_cycle *c, const struct sch_job *job,
			       const struct sch_part *part)
{
	struct sch_quota_option option[SCH_QUOTA_OPTIONS_MAX];
	uint32_t reason = REASON_None;

	if (!c->ledger || sch__rare(job)->resv_want || job->het_offset)
		return REASON_None;
	if (!c->ledger->tree->has_limits && !sch__refuses_to_borrow(c->st, job))
		return REASON_None;
	for (size_t i = sch__ledger_options(c->ledger, job, part, option); i-- > 0;) {
		reason = sch__ledger_refusal(c->ledger, &option[i].load, false);
		if (!reason)
			break;
	}
	return reason;
}

uint32_t sch__cycle_obstacle(const struct sch_cycle *c, const struct sch_job *job,
			     const struct sch_part *part)
{
	const struct sch_state *st = c->st;
	struct sch_demand demand;

	if (sch__owner_is_removed(st, job))
		return REASON_UserRemoved;
	if (sch__waits_for_last_run(st, job))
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
		set->detail = mu_arena_strdup(c->arena, detail);
		sch__notes(c, component->id)->reason = reason;
		sch__decision_add(c, &c->decision.reasons, set, 10 + (detail ? strlen(detail) : 0), 1);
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

const struct sch_timeline_cache *sch__cycle_cache(struct sch_cycle *c)
{
	if (!c->cache)
		c->cache = sch__timeline_update(c->st);
	return c->cache;
}

struct sch_line *sch__cycle_line(struct sch_cycle *c)
{
	if (c->line)
		return c->line;
	uint64_t steps_before = c->steps;

	c->line = mu_arena_reserve(c->arena, sizeof(*c->line));
	sch__line_init(c->line, &c->overlay, c->arena, &c->steps);
	sch__line_load_plans(c->line);
	sch__mark_firm_plans(c->line);
	c->setup += c->steps - steps_before;
	c->line->setup_steps = &c->setup;
	return c->line;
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
