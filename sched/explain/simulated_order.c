/* sched/explain/simulated_order.c: see simulated_order.h. */
#include "sched/explain/simulated_order.h"

#include <stdlib.h>

#include "sched/backfill/preview.h"
#include "sched/backfill/setup.h"
#include "sched/explain/order.h"
#include "sched/explain/simulate.h"
#include "sched/select/filter.h"
#include "sched/state/array.h"
#include "sched/state/het_lookup.h"
#include "sched/state/queue.h"

#define KIND(name) MU__OBSTACLE_KIND__OBSTACLE_##name

static bool is_at_start(const Mu__WaitRow *wait, int64_t usec)
{
	return llabs(usec - wait->simulated_usec) <= SAME_TIME_USEC;
}

static bool has_obstacle_until_start(const Mu__WaitRow *wait)
{
	for (size_t i = 0; i < wait->n_obstacle; i++)
		if (is_at_start(wait, wait->obstacle[i]->until_usec) ||
		    is_at_start(wait, wait->obstacle[i]->lifted_usec))
			return true;
	return wait->later_obstacle != NULL;
}

/* ---- jobs that it passes ---- */

/* Removes from O the jobs that still wait in FUTURE. If none would be left, returns false and leaves O as it is. */
static bool keep_earlier_jobs(const struct sch_state *future, Mu__Obstacle *o)
{
	size_t kept = 0;

	if (o->kind != KIND(PRIORITY) || o->for_limit || o->for_quota)
		return true;
	for (size_t i = 0; i < o->n_job; i++) {
		const struct sch_job *ahead = sch__job(future, o->job[i]->job);

		if (!ahead || ahead->state != JOB_PENDING || ahead->array)
			o->job[kept++] = o->job[i];
	}
	if (!kept || kept == o->n_job)
		return kept > 0;
	SCH_SET(o, may_have_more, o->may_have_more || o->n_job < o->job_count);
	SCH_SET(o, job_count, (uint32_t)kept);
	o->n_job = kept;
	if (o->order && o->order->first != o->job[0]->job) {
		o->other_limit = NULL;
		o->order->first = o->job[0]->job;
		o->order->factor = o->job[0]->factor;
		SCH_SET(o->order, first_priority, 0);
		SCH_SET(o->order, second_priority, 0);
	}
	return true;
}

static void drop_passed_jobs(const struct sch_state *future, Mu__WaitRow *wait)
{
	size_t kept = 0;

	for (size_t i = 0; i < wait->n_obstacle; i++)
		if (keep_earlier_jobs(future, wait->obstacle[i]))
			wait->obstacle[kept++] = wait->obstacle[i];
	if (kept)
		wait->n_obstacle = kept;
}

/* ---- jobs that give way to it ---- */

/* True if HOLDER, which runs on after the job's start by its limit, has been preempted for it in FUTURE. */
static bool gives_way(const struct sch_state *future, const Mu__WaitRow *wait, const Mu__WaitJob *holder)
{
	const struct sch_job *then = sch__job(future, holder->job);
	bool ends_later = !holder->until_usec || holder->until_usec > wait->simulated_usec + SAME_TIME_USEC;

	return ends_later && then && then->run && then->run->preempted_by == wait->job;
}

static void mark_later_victims(const struct sch_state *future, const Mu__WaitRow *wait, Mu__Obstacle *o)
{
	bool any = false;

	for (size_t i = 0; o->kind == KIND(RESOURCES) && i < o->n_job; i++) {
		SCH_SET(o->job[i], gives_way, gives_way(future, wait, o->job[i]));
		any = any || o->job[i]->gives_way;
	}
	if (any && (!o->until_usec || o->until_usec > wait->simulated_usec))
		SCH_SET(o, until_usec, wait->simulated_usec);
}

/* ---- jobs that pass it ---- */

/* False if the obstacles stand for pending jobs that they do not list. */
static bool lists_all_jobs(const Mu__WaitRow *wait)
{
	for (size_t i = 0; i < wait->n_obstacle; i++) {
		const Mu__Obstacle *o = wait->obstacle[i];

		if (o->kind == KIND(DEPENDENCY) || o->n_queued == SCH_DESCRIBE_JOBS_MAX)
			return false;
		if (o->kind == KIND(PRIORITY) && o->n_job < o->job_count)
			return false;
	}
	return true;
}

static void note_named_jobs(const Mu__WaitRow *wait, struct mu_map *named)
{
	for (size_t i = 0; i < wait->n_obstacle; i++) {
		const Mu__Obstacle *o = wait->obstacle[i];

		for (size_t k = 0; k < o->n_job; k++)
			mu_map_put_u64(named, o->job[k]->job, named);
		for (size_t k = 0; k < o->n_queued; k++)
			mu_map_put_u64(named, o->queued[k]->job, named);
	}
}

/* The job of ST whose run END belongs to, if that is pending and is no part of JOB; else NULL. */
static const struct sch_job *pending_job_of(const struct sch_state *st, const struct sch_job *job,
					    const struct sch_simulated_end *end)
{
	const struct sch_array *array = end->array ? sch__array(st, end->array) : NULL;
	const struct sch_job *other = array ? sch__array_task(st, array, end->task) : sch__job(st, end->job);

	if (!other || other->state != JOB_PENDING || sch__job_kin(other) == sch__job_kin(job))
		return NULL;
	other = sch__het_leader(st, other);
	return other && sch__first_part(st, other) ? other : NULL;
}

/* The obstacle of the jobs ahead in the partition where the job starts. A new one follows that of the running jobs. */
static Mu__Obstacle *jobs_ahead_of(Mu__WaitRow *wait, struct mu_arena *arena)
{
	size_t at = wait->n_obstacle;

	for (size_t i = 0; i < wait->n_obstacle; i++) {
		Mu__Obstacle *o = wait->obstacle[i];

		if (!sch__same(o->partition, wait->simulated_partition))
			continue;
		if (o->kind == KIND(PRIORITY) && !o->for_limit && !o->for_quota)
			return o;
		if (o->kind == KIND(RESOURCES))
			at = i + 1;
	}
	Mu__Obstacle **list = mu_arena_alloc(arena, (wait->n_obstacle + 1) * sizeof(void *));
	Mu__Obstacle *row = mu_arena_alloc(arena, sizeof(*row));

	mu__obstacle__init(row);
	SCH_SET(row, kind, KIND(PRIORITY));
	SCH_SET(row, reason, REASON_Priority);
	row->partition = wait->simulated_partition;
	row->job = mu_arena_alloc(arena, SCH_DESCRIBE_JOBS_MAX * sizeof(void *));
	for (size_t i = 0; i < wait->n_obstacle; i++)
		list[i < at ? i : i + 1] = wait->obstacle[i];
	list[at] = row;
	wait->obstacle = list;
	wait->n_obstacle++;
	return row;
}

/* Names FIRST, whose run on the job's nodes has END, unless it only fills a gap. */
static void add_job_ahead(struct sch_cycle *cycle, const struct sch_job *first,
			  const struct sch_simulated_end *end, struct mu_arena *arena, Mu__WaitRow *wait)
{
	const struct sch_state *st = cycle->st;
	struct sch_contender own = {sch__job(st, wait->job), sch__part(st, wait->simulated_partition)};
	Mu__QueueOrder *order =
	    sch__describe_order(cycle, (struct sch_contender){first, sch__first_part(st, first)}, own, arena);

	if (order->factor == MU__ORDER_FACTOR__ORDER_EARLIER_PLAN) {
		if (wait->would_borrow && cycle->ledger && sch__ledger_home(cycle->ledger, first)->guarantees)
			order->factor = MU__ORDER_FACTOR__ORDER_LATER_QUOTA;
		else if (!is_at_start(wait, end->usec))
			return;
		else if (!first->plan_start_usec)
			order->factor = MU__ORDER_FACTOR__ORDER_PRIORITY;
	}
	Mu__Obstacle *row = jobs_ahead_of(wait, arena);
	struct sch_job_list list = {.job = row->job, .named = row->n_job, .count = row->job_count};

	sch__job_list_append(&list, first, arena);
	if (list.named > row->n_job) {
		list.job[row->n_job]->has_factor = true;
		list.job[row->n_job]->factor = order->factor;
		SCH_SET(list.job[row->n_job], plan_usec, 0); /* Its plan follows the present order. */
	}
	row->n_job = list.named;
	SCH_SET(row, job_count, list.count);
	if (!row->order)
		row->order = order;
}

/* If the job starts at the end of one that no obstacle names, adds those that get its nodes before it. */
static void add_passing_jobs(const struct sch_state *st, const struct mu_buf *ends,
			     const struct mu_bits *nodes, int64_t *steps_left, struct mu_arena *arena,
			     Mu__WaitRow *wait)
{
	MU_CLEANUP(mu_map_clear) struct mu_map named = {0};
	MU_CLEANUP(mu_arena_free) struct mu_arena scratch = {0};
	const struct sch_simulated_end *list = (const void *)ends->data;
	const struct sch_job *job = sch__job(st, wait->job);
	size_t count = ends->len / sizeof(*list);
	bool is_unexplained = false;
	struct sch_cycle cycle;

	note_named_jobs(wait, &named);
	for (size_t i = count; i > 0 && is_at_start(wait, list[i - 1].usec); i--) {
		const struct sch_job *last = pending_job_of(st, job, &list[i - 1]);

		if (last && mu_bits_test(nodes, list[i - 1].node_rank) && !mu_map_get_u64(&named, last->id))
			is_unexplained = true;
	}
	if (!is_unexplained)
		return;
	sch__preview_open(&cycle, st, &scratch);
	for (size_t i = 0; i < count; i++) {
		const struct sch_job *first =
		    mu_bits_test(nodes, list[i].node_rank) ? pending_job_of(st, job, &list[i]) : NULL;

		if (first && !mu_map_put_u64(&named, first->id, &named))
			add_job_ahead(&cycle, first, &list[i], arena, wait);
	}
	*steps_left -= (int64_t)(cycle.steps + count);
	sch__cycle_close(&cycle);
}

void sch__follow_simulated_order(const struct sch_state *st, const struct sch_state *future,
				 const struct mu_buf *ends, int64_t *steps_left, struct mu_arena *arena,
				 Mu__WaitRow *wait)
{
	MU_CLEANUP(mu_bits_free) struct mu_bits nodes = {0};

	if (!wait->simulated_nodes || !wait->simulated_partition)
		return;
	for (size_t i = 0; i < wait->n_obstacle; i++)
		mark_later_victims(future, wait, wait->obstacle[i]);
	if (!st->accounts.quotas)
		return;
	drop_passed_jobs(future, wait);
	if (has_obstacle_until_start(wait))
		return;
	if (lists_all_jobs(wait) &&
	    !sch__name_bits(st, wait->simulated_nodes, arena, &nodes, &(struct mu_err){0}))
		add_passing_jobs(st, ends, &nodes, steps_left, arena, wait);
}
