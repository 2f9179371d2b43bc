/* sched/explain/start.c: the expected start of a pending job; see sch_explain_start in sched/why.h. */
#include <stdlib.h>

#include "sched/explain/candidates.h"
#include "sched/explain/copy.h"
#include "sched/explain/dependency.h"
#include "sched/explain/estimate.h"
#include "sched/explain/obstacles.h"
#include "sched/explain/simulate.h"
#include "sched/explain/simulated_order.h"
#include "sched/explain/simulated_starts.h"
#include "sched/job/depend.h"
#include "sched/record/intern.h"
#include "sched/select/filter.h"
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

/* Returns the state at the job's start, which the caller frees, or NULL. */
static struct sch_state *simulate(const struct sch_state *st, const struct sch_job *job, int64_t *steps_left,
				  struct mu_buf *ends, struct mu_arena *arena, Mu__WaitRow *wait)
{
	struct sch_job_task own = sch__job_task(job, wait->has_task ? &wait->task : NULL);
	struct sch_state *copy = is_too_far(st, wait, *steps_left) ? NULL : sch__copy_within(st, steps_left);

	if (!copy)
		return NULL;
	int64_t start_usec = sch__simulate_start(copy, job->id, &own.task, INT64_MAX, steps_left, ends);
	const struct sch_job *started = sch__job(copy, job->id);

	if (start_usec && own.has_task && sch__array(copy, job->array->id))
		started = sch__array_task(copy, sch__array(copy, job->array->id), own.task);
	/* The job may be waiting for one that is left out. */
	SCH_SET(wait, simulated, start_usec || (*steps_left > 0 && !wait->jobs_left_out));
	SCH_SET(wait, simulated_usec, start_usec);
	if (start_usec && started && started->state == JOB_RUNNING) {
		wait->simulated_nodes = sch__describe_text(sch__text(started->run->node_list), arena);
		wait->simulated_partition = sch__describe_text(sch__text(started->partition), arena);
		wait->simulated_qos = sch__describe_text(sch__text(started->qos), arena);
	}
	if (!start_usec && started && started->state == JOB_DEADLINE)
		SCH_SET(wait, missed_deadline_usec, sch__rare(job)->deadline_usec);
	return copy;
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

/* ---- obstacles that fit the start ---- */

struct expected {
	const struct sch_state *st;
	const struct sch_job *job;
	const struct sch_part *part;
	struct mu_bits nodes;
	int64_t start_usec;
	struct mu_arena *arena;
};

/* How the running jobs of an obstacle fit the start, from best to worst. */
enum mismatch { FITS_START, ENDS_LATER, ON_OTHER_NODES };

static enum mismatch mismatch_of(const struct expected *e, const Mu__Obstacle *o)
{
	MU_CLEANUP(mu_bits_free) struct mu_bits held = {0};

	if (o->kind != KIND(RESOURCES) || o->gpu_type || !sch__same(o->partition, e->part->row->conf->name))
		return FITS_START;
	if (o->held_nodes && !sch__name_bits(e->st, o->held_nodes, e->arena, &held, &(struct mu_err){0})) {
		mu_bits_andnot(&held, &e->nodes);
		if (mu_bits_count(&held))
			return ON_OTHER_NODES;
	}
	return !o->until_usec || o->until_usec > e->start_usec + SAME_TIME_USEC ? ENDS_LATER : FITS_START;
}

static enum mismatch worst_mismatch(const struct expected *e, Mu__Obstacle *const *list, size_t count)
{
	enum mismatch worst = FITS_START;

	for (size_t i = 0; i < count; i++) {
		enum mismatch mismatch = mismatch_of(e, list[i]);

		if (mismatch > worst)
			worst = mismatch;
	}
	return worst;
}

/* Whether sch__obstacles_within finds obstacles of this kind. */
static bool concerns_nodes(const Mu__Obstacle *o)
{
	return o->partition && o->kind != KIND(LIMIT) && o->kind != KIND(ACCESS) &&
	       o->kind != KIND(PARTITION_STATE) && o->kind != KIND(PARTITION_TIME) &&
	       o->kind != KIND(PARTITION_NODES);
}

/* Of the ways to make room for the job, the obstacles describe one. If it starts by another, they are replaced. */
static void move_obstacles_to_start(const struct expected *e, int64_t *steps_left, Mu__WaitRow *wait)
{
	Mu__Obstacle **found;
	size_t kept = 0;
	enum mismatch mismatch = worst_mismatch(e, wait->obstacle, wait->n_obstacle);

	if (mismatch == FITS_START)
		return;
	size_t count = sch__obstacles_within(e->st, e->job, e->part, &e->nodes, steps_left, e->arena, &found);

	if (!count || worst_mismatch(e, found, count) >= mismatch)
		return;
	Mu__Obstacle **list = mu_arena_alloc(e->arena, (wait->n_obstacle + count) * sizeof(void *));

	for (size_t i = 0; i < wait->n_obstacle; i++)
		if (!concerns_nodes(wait->obstacle[i]) ||
		    !sch__same(wait->obstacle[i]->partition, e->part->row->conf->name))
			list[kept++] = wait->obstacle[i];
	for (size_t i = 0; i < count; i++) {
		found[i]->has_node_count = false; /* It would count only the expected nodes. */
		list[kept++] = found[i];
	}
	wait->obstacle = list;
	wait->n_obstacle = kept;
	SCH_SET(wait, on_expected_nodes, true);
}

static bool has_obstacle_until(const Mu__WaitRow *wait, int64_t usec)
{
	for (size_t i = 0; i < wait->n_obstacle; i++)
		if (llabs(wait->obstacle[i]->until_usec - usec) <= SAME_TIME_USEC)
			return true;
	return false;
}

/* A reservation that is not in the way now can be so by the time that the other obstacles end. */
static void find_later_reservation(const struct expected *e, Mu__WaitRow *wait)
{
	if (sch__rare(e->job)->resv_want || has_obstacle_until(wait, e->start_usec))
		return;
	for (const struct sch_resv *r = sch__resv_next(e->st, NULL); r; r = sch__resv_next(e->st, r)) {
		if (!mu_bits_intersects(&r->nodes, &e->nodes))
			continue;
		Mu__Obstacle *row = sch__describe_reservation(e->st, r, e->job, &e->nodes,
							      e->start_usec - SAME_TIME_USEC, e->arena);

		if (llabs(row->until_usec - e->start_usec) <= SAME_TIME_USEC)
			wait->later_obstacle = row;
	}
}

static void explain_expected_start(const struct sch_state *st, const struct sch_job *job, int64_t *steps_left,
				   struct mu_arena *arena, Mu__WaitRow *wait)
{
	struct expected e = {.st = st, .job = job, .start_usec = wait->simulated_usec, .arena = arena};
	const char *nodes = wait->simulated_nodes;

	e.part = wait->simulated_partition ? sch__part(st, wait->simulated_partition) : NULL;
	if (!wait->simulated && wait->planned) {
		e.start_usec = wait->start_usec;
		e.part = sch__plan_part(st, job);
		nodes = wait->start_nodes;
	}
	if (nodes && e.part && !job->het_count &&
	    !sch__name_bits(st, nodes, arena, &e.nodes, &(struct mu_err){0})) {
		move_obstacles_to_start(&e, steps_left, wait);
		find_later_reservation(&e, wait);
	}
	mu_bits_free(&e.nodes);
}

void sch_explain_start(const struct sch_state *st, int64_t *steps_left, struct mu_arena *arena,
		       Mu__WaitRow *wait)
{
	const struct sch_job *job = sch__job(st, wait->job);

	if (wait->has_task) { /* The start so far is that of the next task. */
		/* With aftercorr, each task waits for another one, and so they start in any order. */
		bool is_in_order = sch__depend(job) == SCH_DEPEND_MET;

		SCH_SET(wait, earlier_tasks, is_in_order ? count_earlier_tasks(job, wait->task) : 0);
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

	MU_CLEANUP(mu_buf_free) struct mu_buf ends = {0};
	struct sch_state *future =
	    lacks_jobs_ahead ? NULL : simulate(st, job, steps_left, &ends, arena, wait);

	if (!wait->simulated)
		*wait = estimated;
	if (lacks_jobs_ahead)
		allow_for_left_out(st, wait);
	explain_expected_start(st, job, steps_left, arena, wait);
	if (future) {
		sch__follow_simulated_order(st, future, &ends, steps_left, arena, wait);
		sch__use_simulated_starts(st, future, &ends, wait);
		sch_state_free(future);
	}
}
