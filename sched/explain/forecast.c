/* sched/explain/forecast.c: see forecast.h. */
#include "sched/explain/forecast.h"

#include <stdlib.h>

#include "proto/base/alloc.h"
#include "proto/base/map_walk.h"
#include "proto/base/min_max.h"
#include "sched/backfill/limit_line.h"
#include "sched/explain/copy.h"
#include "sched/explain/dependency.h"
#include "sched/explain/describe.h"
#include "sched/explain/run_times.h"
#include "sched/explain/simulate.h"
#include "sched/policy/limit.h"
#include "sched/select/filter.h"
#include "sched/state/array.h"
#include "sched/state/depend_int.h"
#include "sched/state/het_lookup.h"
#include "sched/state/plan.h"
#include "sched/state/queue.h"

/* Beside the next task of each array, so many get a start. */
enum { TASKS_PER_RECORD_MAX = 10000, TASKS_MAX = 30000 };

/* A record that was pending. */
struct record {
	uint32_t array;
	const char *basis;
	bool has_all_tasks;
	uint32_t task_count;	      /* of its first tasks */
	struct sch_forecast_run *run; /* for each of those */
};

struct sch_forecast {
	struct mu_arena arena;
	struct mu_map records; /* by ID */
	struct mu_map runs;    /* by run_key */
	const struct sch_forecast_run *awaited;
};

struct recorder {
	struct sch_simulation s; /* first */
	struct sch_forecast *forecast;
	uint32_t starts;
	struct mu_map awaited; /* the runs for which the simulation goes on, by run_key */
};

static const struct sch_forecast_run unknown_run;

/* ---- looking up ---- */

static uint64_t run_key(uint32_t id, uint32_t array, uint32_t task)
{
	return array ? (uint64_t)array << 32 | task : (uint64_t)id << 32 | UINT32_MAX;
}

static uint64_t key_of(const struct sch_job *job, const uint32_t *task)
{
	return run_key(job->id, job->array ? job->array->id : 0, sch__job_task(job, task).task);
}

static const struct sch_job *job_of(const struct sch_state *st, uint64_t key)
{
	const struct sch_array *array = (uint32_t)key == UINT32_MAX ? NULL : sch__array(st, key >> 32);

	return array ? sch__array_task(st, array, (uint32_t)key) : sch__job(st, key >> 32);
}

const struct sch_forecast_run *sch__forecast_run(const struct sch_forecast *forecast,
						 const struct sch_job *job, const uint32_t *task)
{
	const struct sch_forecast_run *run =
	    forecast ? mu_map_get_u64(&forecast->runs, key_of(job, task)) : NULL;

	return run ? run : &unknown_run;
}

const struct sch_forecast_run *sch__forecast_awaited(const struct sch_forecast *forecast)
{
	return forecast->awaited ? forecast->awaited : &unknown_run;
}

const struct sch_forecast_run *sch__forecast_task(const struct sch_forecast *forecast, uint32_t id,
						  uint32_t position)
{
	const struct record *record = forecast ? mu_map_get_u64(&forecast->records, id) : NULL;

	return record && position < record->task_count ? &record->run[position] : NULL;
}

struct sch_expected_start sch_forecast_start(const struct sch_forecast *forecast, uint32_t id,
					     const uint32_t *task)
{
	const struct record *record = forecast ? mu_map_get_u64(&forecast->records, id) : NULL;
	const struct sch_forecast_run *run = record ? record->run : NULL;

	if (record && task)
		run = mu_map_get_u64(&forecast->runs, run_key(id, record->array, *task));
	if (!run)
		return (struct sch_expected_start){.is_rough = true};
	return (struct sch_expected_start){run->plan.start_usec, run->is_rough, record->basis};
}

bool sch_forecast_fill_plan(const struct sch_forecast *forecast, uint32_t id, bool with_tasks,
			    struct mu_arena *arena, Mu__JobRow *ret)
{
	const struct record *record = mu_map_get_u64(&forecast->records, id);
	Mu__PlanDetail detail = MU__PLAN_DETAIL__INIT;

	if (!record)
		return false;
	const Mu__TaskPlan *first = &record->run->plan;

	SCH_SET(ret, plan_start_usec, first->start_usec);
	ret->plan_nodes = first->nodes;
	ret->plan_tasks = first->tasks;
	ret->n_plan_tasks = first->n_tasks;
	ret->plan_gpus = first->gpus;
	ret->n_plan_gpus = first->n_gpus;
	if (!with_tasks || record->task_count == 1)
		return true;
	detail.later = mu_arena_alloc(arena, record->task_count * sizeof(void *));
	for (uint32_t i = 1; i < record->task_count; i++) {
		detail.later[i - 1] = &record->run[i].plan;
		if (record->run[i].plan.start_usec)
			detail.n_later = i;
	}
	ret->plan_detail = mu_arena_dup(arena, &detail, sizeof detail);
	return true;
}

/* ---- recording ---- */

static bool never_starts(const struct sch_job *job)
{
	return !job->priority || job->reason == REASON_DependencyNeverSatisfied || sch__rare(job)->service;
}

static void add_pending(struct recorder *r, const struct sch_job *job, uint32_t task_count)
{
	struct sch_forecast *f = r->forecast;
	struct record *record = mu_arena_alloc(&f->arena, sizeof *record);
	const struct sch_forecast_options *options = r->s.options;

	*record = (struct record){.array = job->array ? job->array->id : 0,
				  .basis = sch__run_time_basis(options->run_times, job),
				  .has_all_tasks = task_count == sch__job_size(job),
				  .task_count = task_count,
				  .run = mu_arena_alloc(&f->arena, task_count * sizeof *record->run)};
	mu_map_put_u64(&f->records, job->id, record);
	for (uint32_t i = 0, ordinal = 0; i < task_count; i++, ordinal++) {
		uint32_t task = job->task;

		if (job->tasks) {
			ordinal = mu_runs_next(job->tasks, ordinal);
			task = mu_tasks_index(&job->array->tasks, ordinal);
		}
		uint64_t key = run_key(job->id, record->array, task);
		bool is_wanted =
		    !options->job || (options->job == job->id && key == key_of(job, options->task));

		record->run[i] = (struct sch_forecast_run){.was_pending = true, .plan = MU__TASK_PLAN__INIT};
		mu_map_put_u64(&f->runs, key, &record->run[i]);
		if (is_wanted && options->job)
			f->awaited = &record->run[i];
		if (is_wanted && !never_starts(job))
			mu_map_put_u64(&r->awaited, key, &record->run[i]);
	}
}

static void add_jobs(struct recorder *r)
{
	enum { STEPS_PER_TASK = 4, SHARE_OF_STEPS = 8 };
	int64_t tasks_left = MU_MIN(TASKS_MAX, r->s.steps_left / STEPS_PER_TASK / SHARE_OF_STEPS);
	uint64_t id = 0;

	for (const struct sch_job *job; (job = sch__job_from(r->s.st, id + 1, &id));) {
		if (job->state == JOB_PENDING) {
			uint32_t count =
			    MU_MIN(sch__job_size(job), MU_MIN(MU_MAX(tasks_left, 1), TASKS_PER_RECORD_MAX));

			if (!job->priority)
				count = 1;
			add_pending(r, job, count);
			tasks_left -= count - 1;
			r->s.steps_left -= (int64_t)count * STEPS_PER_TASK;
		} else if (!mu_job_state_ended(job->state)) {
			mu_map_put_u64(&r->forecast->runs, key_of(job, NULL),
				       mu_arena_alloc(&r->forecast->arena, sizeof unknown_run));
		}
	}
}

static void record_start(struct sch_simulation *s, const struct sch_job *job, uint32_t last_reason)
{
	struct recorder *r = (struct recorder *)s;
	struct mu_arena *arena = &r->forecast->arena;
	struct sch_forecast_run *run = mu_map_get_u64(&r->forecast->runs, key_of(job, NULL));

	if (!run || !run->was_pending || run->order)
		return;
	mu_map_del_u64(&r->awaited, key_of(job, NULL));
	run->order = ++r->starts;
	run->is_rough = s->is_rough;
	run->last_reason = last_reason;
	run->cpus = job->cpus_total;
	run->eligible_usec = job->eligible_usec;
	run->is_within_quota = job->run->homes != NULL;
	run->partition = sch__describe_text(sch__text(job->partition), arena);
	run->qos = sch__describe_text(sch__text(job->qos), arena);
	SCH_SET(&run->plan, start_usec, s->now_usec);
	run->plan.nodes = sch__describe_text(sch__text(job->run->node_list), arena);
	run->plan.n_tasks = run->plan.n_gpus = job->run->alloc_count;
	run->plan.tasks = mu_arena_alloc(arena, job->run->alloc_count * sizeof(uint32_t));
	run->plan.gpus = mu_arena_alloc(arena, job->run->alloc_count * sizeof(uint32_t));
	for (uint32_t i = 0; i < job->run->alloc_count; i++) {
		const struct sch_alloc *alloc = &job->run->alloc[i];

		run->plan.tasks[i] = alloc->tasks;
		for (uint32_t g = 0; g < alloc->got_count; g++)
			if (sch__same(sch__text(alloc->got[g].name), "gpu"))
				run->plan.gpus[i] += (uint32_t)alloc->got[g].count;
	}
}

static void record_end(struct sch_simulation *s, const struct sch_job *job)
{
	struct sch_forecast_run *run =
	    mu_map_get_u64(&((struct recorder *)s)->forecast->runs, key_of(job, NULL));

	if (!run || run->end_usec || (run->was_pending && !run->order))
		return;
	run->end_usec = s->now_usec;
	run->preempted_by = job->run->preempted_by;
}

/* Stops waiting for the jobs that have left the queue without a start. */
static bool awaits_nothing(struct sch_simulation *s)
{
	struct recorder *r = (struct recorder *)s;
	uint64_t key;

	while (mu_map_next_u64(&r->awaited, 0, &key)) {
		const struct sch_job *job = job_of(s->st, key);

		if (job && job->state == JOB_PENDING && !never_starts(job))
			return false;
		mu_map_del_u64(&r->awaited, key);
	}
	return true;
}

/* ---- beyond the bound ---- */

/* Pending jobs that wait for the same thing: the nodes of a partition, or a limit of an association or array. They are taken to go on
 * at the pace of the CPUs that their running jobs have. */
struct lane {
	int64_t cpus;
	int64_t first_end_usec; /* 0: none of those jobs ends */
	int64_t cpu_sec;	/* ahead */
	bool is_endless;	/* a job ahead has no end */
};

enum lane_kind { OF_PARTITION, OF_ASSOCIATION, OF_ARRAY };

static struct lane *lane_of(struct recorder *r, struct mu_map *lanes, enum lane_kind kind, uint32_t id)
{
	uint64_t key = (uint64_t)kind << 32 | id;

	if (!mu_map_get_u64(lanes, key))
		mu_map_put_u64(lanes, key, mu_arena_alloc(&r->s.arena, sizeof(struct lane)));
	return mu_map_get_u64(lanes, key);
}

static void add_to_lane(struct lane *lane, int64_t cpus, int64_t end_usec)
{
	lane->cpus += cpus;
	if (!lane->first_end_usec || end_usec < lane->first_end_usec)
		lane->first_end_usec = end_usec;
}

static void measure_lanes(struct recorder *r, struct mu_map *lanes)
{
	const struct sch_state *st = r->s.st;
	uint64_t id = 0;

	for (const struct sch_job *job; (job = mu_map_next_u64(&st->living, id + 1, &id));) {
		int64_t run_sec = job->state == JOB_RUNNING ? sch__simulated_run_sec(&r->s, job) : -1;
		int64_t end_usec = sch__run_since(job) + run_sec * SCH_USEC;
		const struct sch_node *first =
		    run_sec < 0 || !job->run->alloc_count ? NULL : job->run->alloc[0].node;

		if (!first || sch__rare(job)->replica) /* Its successor takes its CPUs. */
			continue;
		add_to_lane(lane_of(r, lanes, OF_ASSOCIATION, job->assoc), job->cpus_total, end_usec);
		if (job->array)
			add_to_lane(lane_of(r, lanes, OF_ARRAY, job->array->id), job->cpus_total, end_usec);
		for (uint32_t i = 0; i < st->part_count; i++)
			if (mu_bits_test(&st->part[i]->nodes, first->rank))
				add_to_lane(lane_of(r, lanes, OF_PARTITION, st->part[i]->order),
					    job->cpus_total, end_usec);
	}
}

/* NULL unless JOB only waits for other jobs to end. */
static struct lane *lane_of_pending(struct recorder *r, struct mu_map *lanes, const struct sch_job *job,
				    const struct sch_part *part)
{
	struct sch_limit_needs needs;

	if (job->reason == REASON_JobArrayTaskLimit && job->array)
		return lane_of(r, lanes, OF_ARRAY, job->array->id);
	if (sch__is_about_nodes(job->reason) || job->reason == REASON_None)
		return lane_of(r, lanes, OF_PARTITION, part->order);
	sch__limit_needs(r->s.st, job, part, NULL, &needs);
	for (size_t i = 0; i < needs.count; i++)
		if (needs.limit[i].reason == job->reason && needs.amount[i] <= needs.limit[i].cap)
			return lane_of(r, lanes, OF_ASSOCIATION, job->assoc);
	return NULL;
}

/* A plan can count on the end of a replica, but is put off whenever the service replaces that. */
static bool counts_on_replica(struct recorder *r, Mu__TaskPlan plan)
{
	MU_CLEANUP(mu_bits_free) struct mu_bits nodes = {0};
	const struct sch_state *st = r->s.st;

	if (!st->services.count || !plan.nodes)
		return false;
	mu_arena_reset(&r->s.event_arena);
	(void)sch__name_bits(st, plan.nodes, &r->s.event_arena, &nodes, &(struct mu_err){0});
	for (uint32_t n = mu_bits_next(&nodes, 0); n != UINT32_MAX; n = mu_bits_next(&nodes, n + 1))
		for (uint32_t i = 0; i < st->by_rank[n]->hold_count; i++) {
			const struct sch_job *holder = st->by_rank[n]->hold[i].job;
			int64_t end_usec =
			    sch__rare(holder)->replica ? sch__release_time(holder, r->s.now_usec) : 0;

			if (end_usec && end_usec <= plan.start_usec)
				return true;
		}
	return false;
}

/* For the task of JOB that is at POSITION among those which still wait. 0: unknown. */
static int64_t rough_start(struct recorder *r, const struct lane *lane, const struct sch_job *job,
			   uint32_t position, int64_t cpu_sec)
{
	if (position < sch__plan_count(job) && counts_on_replica(r, sch__task_plan(job, position)))
		return 0;
	/* Plans count on time limits, and so are of no use for a likely start. */
	if (position < sch__plan_count(job) && !r->s.options->run_times)
		return MU_MAX(sch__task_plan(job, position).start_usec, r->s.now_usec);
	if (!lane || !lane->cpus || lane->is_endless || (cpu_sec < 0 && position))
		return 0;
	return lane->first_end_usec +
	       MU_MIN((lane->cpu_sec + position * cpu_sec) / lane->cpus, SCH_NO_LIMIT_SEC) * SCH_USEC;
}

static void extrapolate_job(struct recorder *r, struct lane *lane, const struct sch_job *job)
{
	const struct record *record = mu_map_get_u64(&r->forecast->records, job->id);
	int64_t cpu_sec = MU_MIN(
	    MU_MIN(sch__simulated_run_sec(&r->s, job), SCH_NO_LIMIT_SEC) * job->cpus_total, INT64_C(1) << 36);

	for (uint32_t i = 0, position = 0; record && i < record->task_count; i++) {
		if (record->run[i].order)
			continue;
		int64_t usec = rough_start(r, lane, job, position++, cpu_sec);

		/* Repeating reservations can put a plan off for as long as the simulation runs. */
		if (!sch__is_open_ended(r->s.st, usec) && usec - r->s.begin_usec < sch__span(-1))
			SCH_SET(&record->run[i].plan, start_usec, usec);
	}
	if (lane && cpu_sec < 0)
		lane->is_endless = true;
	else if (lane)
		lane->cpu_sec += cpu_sec * sch__job_size(job);
}

/* When ITEM of JOB is met, by the rough start of what it waits for. 0: unknown. */
static int64_t rough_dependency_end(struct recorder *r, const struct sch_job *job,
				    const struct mu_depend *item)
{
	struct sch_job_task parent = sch__awaited_job(r->s.st, sch__job_task(job, NULL), item);

	if (!parent.job || item->kind == MU_DEPEND_AFTERNOTOK || item->kind == MU_DEPEND_SINGLETON)
		return 0;
	const struct record *record = mu_map_get_u64(&r->forecast->records, parent.job->id);
	int64_t sec = item->kind == MU_DEPEND_AFTER ? (int64_t)item->minutes * 60
						    : sch__simulated_run_sec(&r->s, parent.job);
	int64_t start_usec = 0;

	if (parent.job->state != JOB_PENDING)
		start_usec = sch__run_since(parent.job);
	else if (parent.has_task)
		start_usec = sch__forecast_run(r->forecast, parent.job, &parent.task)->plan.start_usec;
	else if (record && record->has_all_tasks)
		start_usec = record->run[record->task_count - 1].plan.start_usec;
	return start_usec && sec >= 0 ? start_usec + MU_MIN(sec, SCH_NO_LIMIT_SEC) * SCH_USEC : 0;
}

/* The same for all of them. Looking at an array costs a step for each of its tasks. */
static int64_t rough_eligible_time(struct recorder *r, const struct sch_job *job, int64_t *steps_left)
{
	int64_t first_usec = INT64_MAX, last_usec = 0;
	struct mu_depends list;

	mu_arena_reset(&r->s.event_arena);
	sch__depend_items_of(job, &r->s.event_arena, &list);
	for (size_t i = 0; i < list.count && i < sch__rare(job)->depend_count; i++) {
		const struct sch_array *array = sch__array(r->s.st, list.item[i].job);

		if (sch__rare(job)->depend[i] != OPEN)
			continue;
		*steps_left -= 1 + (array && !list.item[i].has_task ? array->tasks.total : 0);
		int64_t usec = rough_dependency_end(r, job, &list.item[i]);

		first_usec = MU_MIN(first_usec, usec ? usec : INT64_MAX);
		last_usec = MU_MAX(last_usec, usec ? usec : INT64_MAX);
	}
	int64_t usec = job->depend_any ? first_usec : last_usec;

	return usec == INT64_MAX ? 0 : usec;
}

/* A job mostly has a higher ID than those that it depends on, so one pass follows whole chains. */
static void extrapolate_dependent_jobs(struct recorder *r)
{
	int64_t steps_left = SCH_FORECAST_STEPS / 10;
	uint64_t id = 0;

	for (const struct record *record;
	     steps_left > 0 && (record = mu_map_next_u64(&r->forecast->records, id + 1, &id));) {
		const struct sch_job *job =
		    record->run->plan.start_usec ? NULL : sch__job(r->s.st, (uint32_t)id);

		if (!job || job->state != JOB_PENDING || job->reason != REASON_Dependency || !job->priority)
			continue;
		int64_t usec = rough_eligible_time(r, job, &steps_left);

		if (usec && !sch__is_open_ended(r->s.st, usec))
			SCH_SET(&record->run->plan, start_usec, MU_MAX(usec, r->s.now_usec));
	}
}

static void extrapolate(struct recorder *r)
{
	MU_CLEANUP(mu_map_clear) struct mu_map lanes = {0};
	const struct sch_state *st = r->s.st;
	struct mu_map_walk walk;
	uint64_t key;

	measure_lanes(r, &lanes);
	for (uint32_t i = 0; i < st->part_count; i++) {
		mu_map_walk_from_u64(&walk, &st->part[i]->queue, 0);
		for (const struct sch_job *job; (job = mu_map_walk_next_u64(&walk, &key));) {
			if (sch__first_part(st, job) != st->part[i])
				continue;
			for (uint32_t k = 0; k < sch__het_size(job); k++)
				extrapolate_job(r, lane_of_pending(r, &lanes, job, st->part[i]),
						sch__het_part(st, job, k));
		}
	}
}

static void mark_unreached(struct recorder *r)
{
	struct mu_map_walk walk;
	uint64_t key;

	mu_map_walk_from_u64(&walk, &r->forecast->runs, 0);
	for (struct sch_forecast_run *run; (run = mu_map_walk_next_u64(&walk, &key));) {
		if (!run->was_pending || run->order)
			continue;
		const struct sch_job *job = job_of(r->s.st, key);

		run->misses_deadline = !job || job->state == JOB_DEADLINE;
		if (!job || job->state != JOB_PENDING || never_starts(job))
			continue;
		run->last_reason = job->reason;
		run->is_rough = r->s.steps_left <= 0 || r->s.options->lacks_jobs;
		if (run->is_rough && job->reason == REASON_BeginTime)
			SCH_SET(&run->plan, start_usec, job->eligible_usec);
	}
}

/* ---- the whole ---- */

static struct recorder new_recorder(struct sch_state *st, const struct sch_forecast_options *options,
				    int64_t steps)
{
	struct recorder r = {.s = {st, options, steps, record_start, record_end, awaits_nothing,
				   .is_rough = options->lacks_jobs},
			     .forecast = mu_calloc(1, sizeof *r.forecast)};

	r.s.begin_usec = r.s.now_usec = st->cluster->now_usec;
	add_jobs(&r);
	return r;
}

static struct sch_forecast *finish(struct recorder *r)
{
	mark_unreached(r);
	if (r->s.steps_left <= 0) {
		extrapolate(r);
		extrapolate_dependent_jobs(r);
	}
	sch__simulation_done(&r->s);
	mu_map_clear(&r->awaited);
	return r->forecast;
}

struct sch_forecast *sch_forecast_run(struct sch_state *st, const struct sch_forecast_options *options,
				      int64_t *steps_left)
{
	sch_digest_on_demand(st);
	struct recorder r = new_recorder(st, options, *steps_left);

	sch__simulate(&r.s);
	struct sch_forecast *forecast = finish(&r);

	*steps_left = r.s.steps_left;
	return forecast;
}

struct sch_forecast *sch_forecast_extrapolate(struct sch_state *st,
					      const struct sch_forecast_options *options)
{
	struct recorder r = new_recorder(st, options, SCH_FORECAST_STEPS);

	r.s.steps_left = 0;
	return finish(&r);
}

struct sch_forecast *sch_forecast_new(const struct sch_state *st, const struct sch_forecast_options *options,
				      int64_t *steps_left)
{
	struct sch_state *copy = sch__copy_within(st, steps_left);
	struct sch_forecast *forecast = copy ? sch_forecast_run(copy, options, steps_left) : NULL;

	sch_state_free(copy);
	return forecast;
}

void sch_forecast_free(struct sch_forecast *forecast)
{
	if (!forecast)
		return;
	mu_map_clear(&forecast->records);
	mu_map_clear(&forecast->runs);
	mu_arena_free(&forecast->arena);
	free(forecast);
}
