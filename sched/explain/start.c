/* sched/explain/start.c: the expected start of a pending job; see sch_explain_start in sched/why.h. */
#include "sched/explain/copy.h"
#include "sched/explain/estimate.h"
#include "sched/explain/simulate.h"
#include "sched/state/array.h"
#include "sched/state/plan.h"
#include "sched/state/queue.h"
#include "sched/why.h"

#define KIND(name) MU__OBSTACLE_KIND__OBSTACLE_##name

/* True if only a person can remove one of the obstacles that apply to all of the job's partitions. */
static bool needs_action(const Mu__WaitRow *wait)
{
	for (size_t i = 0; i < wait->n_obstacle; i++) {
		const Mu__Obstacle *o = wait->obstacle[i];

		if (o->kind == KIND(HOLD) || (o->kind == KIND(PARTITION_STATE) && wait->partition_count == 1))
			return true;
	}
	return wait->never;
}

static uint32_t count_earlier_tasks(const struct sch_job *job, uint32_t task)
{
	struct mu_runs below = {0}, both = {0}, rest = {0};
	uint32_t ordinal = job->tasks ? mu_tasks_below(&job->array->tasks, task) : 0;

	if (!ordinal)
		return 0;
	mu_runs_add(&below, 0, ordinal);
	mu_runs_cut(job->tasks, &below, &both, &rest);
	uint32_t count = both.total;

	mu_runs_free(&below);
	mu_runs_free(&both);
	mu_runs_free(&rest);
	return count;
}

/* Each start before the job's own takes a cycle, which looks at every plan. */
static bool is_too_far(const struct sch_state *st, const Mu__WaitRow *wait, int64_t steps_left)
{
	enum { STEPS_PER_PLAN = 5 };
	int64_t steps = 0;
	uint64_t id = 0;

	for (const struct sch_job *j; (j = mu_map_next_u64(&st->plans, id + 1, &id));)
		if (j->plan_start_usec < wait->start_usec)
			steps += (int64_t)st->plans.count * STEPS_PER_PLAN;
	return steps > steps_left;
}

static void simulate(const struct sch_state *st, const struct sch_job *job, int64_t *steps_left,
		     struct mu_arena *arena, Mu__WaitRow *wait)
{
	const uint32_t *task = wait->has_task && job->array ? &wait->task : NULL;
	struct sch_state *copy = is_too_far(st, wait, *steps_left) ? NULL : sch__copy_within(st, steps_left);

	if (!copy)
		return;
	int64_t start_usec = sch__simulate_start(copy, job->id, task, INT64_MAX, steps_left);
	const struct sch_job *started = sch__job(copy, job->id);

	if (start_usec && task && sch__array(copy, job->array->id))
		started = sch__array_task(copy, sch__array(copy, job->array->id), *task);
	/* The job may be waiting for one that is left out. */
	SCH_SET(wait, simulated, start_usec || (*steps_left > 0 && !wait->jobs_left_out));
	SCH_SET(wait, simulated_usec, start_usec);
	if (start_usec && started && started->state == JOB_RUNNING)
		wait->simulated_nodes = sch__describe_text(sch__text(started->run->node_list), arena);
	sch_state_free(copy);
}

/* Whether an estimate allows for all obstacles. */
static bool can_estimate(const struct sch_state *st, const struct sch_job *job, const Mu__WaitRow *wait)
{
	for (size_t i = 0; i < wait->n_obstacle; i++) {
		Mu__ObstacleKind kind = wait->obstacle[i]->kind;

		if (kind != KIND(RESOURCES) && kind != KIND(PRIORITY) && kind != KIND(LIMIT))
			return false;
	}
	bool is_throttled = wait->earlier_tasks && job->array->throttle;

	return job->queued && !job->het_count && !is_throttled && sch__waits_for_other_jobs(st, job);
}

/* sch_explain_wait has no start for a job that waits for a limit, or for a later task of an array. */
static void estimate(const struct sch_state *st, const struct sch_job *job, int64_t *steps_left,
		     struct mu_arena *arena, Mu__WaitRow *wait)
{
	int64_t allowed = *steps_left / 3, own_steps_left = allowed;
	struct sch_estimate found = sch__estimate_start(st, job, sch__first_part(st, job),
							wait->earlier_tasks, &own_steps_left, arena);

	*steps_left -= allowed - own_steps_left;
	if (!found.start_usec || sch__is_open_ended(st, found.start_usec))
		return;
	SCH_SET(wait, start_usec, found.start_usec);
	SCH_SET(wait, start_estimated, true);
	SCH_SET(wait, planned, false);
	wait->start_nodes = NULL;
}

static uint64_t count_ahead(const Mu__WaitRow *wait)
{
	for (size_t i = 0; i < wait->n_obstacle; i++)
		if (wait->obstacle[i]->queued_count)
			return wait->obstacle[i]->queued_count;
	return wait->ahead_count;
}

/* The jobs ahead that were left out are taken to be like the others. */
static void allow_for_left_out(const struct sch_state *st, Mu__WaitRow *wait)
{
	uint64_t examined = count_ahead(wait);

	SCH_SET(wait, start_usec,
		sch__extrapolate_start(st, wait->start_usec, examined, examined + wait->ahead_left_out));
	wait->start_nodes = NULL;
	for (size_t i = 0; i < wait->n_obstacle; i++)
		if (wait->obstacle[i]->kind == KIND(PRIORITY) || wait->obstacle[i]->queued_count)
			SCH_SET(wait->obstacle[i], may_have_more, true);
}

void sch_explain_start(const struct sch_state *st, int64_t *steps_left, struct mu_arena *arena,
		       Mu__WaitRow *wait)
{
	const struct sch_job *job = sch__job(st, wait->job);

	if (wait->has_task) { /* The start so far is that of the next task. */
		SCH_SET(wait, earlier_tasks, count_earlier_tasks(job, wait->task));
		SCH_SET(wait, planned, wait->earlier_tasks < sch__plan_count(job));
		SCH_SET(wait, start_usec,
			wait->planned ? sch__task_plan(job, wait->earlier_tasks).start_usec : 0);
		wait->start_nodes = NULL;
	}
	if (needs_action(wait)) {
		SCH_SET(wait, simulated, true);
		return;
	}
	Mu__WaitRow estimated = *wait;

	if (!wait->start_usec && can_estimate(st, job, wait))
		estimate(st, job, steps_left, arena, &estimated);
	bool lacks_jobs_ahead = wait->ahead_left_out && !wait->planned;

	if (!lacks_jobs_ahead)
		simulate(st, job, steps_left, arena, wait);
	if (!wait->simulated)
		*wait = estimated;
	if (lacks_jobs_ahead)
		allow_for_left_out(st, wait);
}
