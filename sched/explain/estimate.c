/* sched/explain/estimate.c: see estimate.h. */
#include "sched/explain/estimate.h"

#include "proto/base/min_max.h"
#include "sched/backfill/limit_line.h"
#include "sched/record/intern.h"
#include "sched/select/place.h"
#include "sched/state/array.h"
#include "sched/state/het_lookup.h"
#include "sched/state/plan.h"
#include "sched/state/precedence.h"
#include "sched/state/queue.h"
#include "sched/state/topology.h"

enum { STEPS_PER_JOB = 64, SAMPLE_MIN = 20 };

struct estimate {
	const struct sch_job *job;
	struct sch_line line;
	struct sch_limit_line limits;
	struct sch_pick *pick;
	uint32_t count;
	uint64_t steps, step_limit;
	uint32_t placed, unplaced; /* of the jobs and tasks ahead */
};

/* Places one task or component of JOB as early as it fits, and returns that time; 0: it never does. */
static int64_t place(struct estimate *e, const struct sch_job *job, const struct sch_part *part,
		     bool beside_own_plan)
{
	struct sch_line *line = &e->line;
	struct sch_start_range range = {line->now_usec, INT64_MAX, sch__length(sch__job_limit_in(job, part))};
	struct sch_limit_needs needs;
	struct sch_candidates c;
	int64_t at = 0;

	sch__candidates_init(line->st, job, part, line->arena, &c);
	sch__limit_needs(line->st, job, part, NULL, &needs);
	struct sch_view view = sch__view(line->st, job, part, c.resv);
	struct sch_start_search search = {
	    line, &c.request, &view, sch__switch_moment(line->st, job), &e->limits, .needs = &needs};

	view.own = beside_own_plan ? SCH_OWN_ALL : SCH_OWN_NONE;
	e->steps += STEPS_PER_JOB + line->st->node_count / 16;
	e->count = 0;
	if (!c.request.code)
		at = sch__earliest_start(&search, &range, e->pick, &e->count);
	if (at)
		sch__line_plan(line, &(struct sch_plan_draft){job, &c.request.need, at, range.length_usec,
							      e->pick, e->count, .starts_now = true});
	if (at && needs.count)
		sch__limit_line_add(
		    &e->limits,
		    &(struct sch_limit_hold){job, part, NULL, at, .until_usec = at + range.length_usec});
	sch__candidates_done(&c);
	return e->count ? at : 0;
}

/* Places those of the first TASKS of JOB that have no plan. */
static void place_tasks(struct estimate *e, const struct sch_job *job, const struct sch_part *part,
			uint32_t tasks)
{
	/* Only the jobs that wait for the same thing say how fast the job's own queue moves. */
	bool waits_alike =
	    sch__waits_for_nodes(e->job) ? sch__waits_for_nodes(job) : job->reason == e->job->reason;
	uint64_t step_limit = waits_alike ? e->step_limit : e->step_limit / 4;
	uint32_t placed = sch__plan_count(job);

	while (placed < tasks && e->steps < step_limit && place(e, job, part, true))
		placed++;
	if (!waits_alike)
		return;
	e->placed += placed;
	if (placed < tasks && e->steps >= e->step_limit)
		e->unplaced += tasks - placed;
}

/* An array with a throttle counts only up to that. */
static void place_unplanned(struct estimate *e, const struct sch_job *leader)
{
	for (uint32_t k = 0; k < sch__het_size(leader); k++) {
		const struct sch_job *job = sch__het_part(e->line.st, leader, k);
		const struct sch_part *part = job ? sch__plan_part(e->line.st, job) : NULL;

		if (!part)
			continue;
		uint32_t tasks = sch__job_size(job);

		if (job->array && job->array->throttle)
			tasks = MU_MIN(tasks, job->array->throttle);
		place_tasks(e, job, part, tasks);
	}
}

int64_t sch__extrapolate_start(const struct sch_state *st, int64_t start_usec, uint64_t placed,
			       uint64_t ahead)
{
	int64_t now_usec = st->cluster->now_usec;

	if (!start_usec || placed < SAMPLE_MIN)
		return 0;
	uint64_t wait_sec =
	    (uint64_t)MU_MIN((start_usec - now_usec) / SCH_USEC, SCH_NO_LIMIT_SEC) * ahead / placed;

	return wait_sec < SCH_NO_LIMIT_SEC ? now_usec + (int64_t)wait_sec * SCH_USEC : 0;
}

struct sch_estimate sch__estimate_start(const struct sch_state *st, const struct sch_job *job,
					const struct sch_part *part, uint32_t earlier_tasks,
					int64_t *steps_left, struct mu_arena *arena)
{
	MU_CLEANUP(mu_arena_free) struct mu_arena scratch = {0};
	struct estimate e = {.job = job,
			     .pick = mu_arena_alloc(arena, (st->node_count + 1) * sizeof(*e.pick)),
			     .step_limit = (uint64_t)MU_MAX(*steps_left, 0)};
	struct sch_rank rank = sch__rank(st, job, part);
	struct sch_overlay rooms;
	size_t count;
	const struct sch_job **ahead =
	    sch__jobs_ahead(st, part, sch__queue_key_in(st, job, part), &part->nodes, &scratch, &count);

	sch__overlay_init(&rooms, st, &scratch);
	sch__line_init(&e.line, &rooms, &scratch, &e.steps);
	e.limits = (struct sch_limit_line){.st = st, .arena = &scratch, .steps = &e.steps};
	for (size_t i = 0; i < count && st->accounts.policy.limits; i++, e.steps += 4)
		if (ahead[i]->id != job->id && ahead[i]->plan_start_usec)
			sch__limit_line_add_if_ahead(&e.limits, ahead[i], &rank);
	for (size_t i = 0; i < count; i++, e.steps += 2)
		if (ahead[i]->id != job->id && sch__waits_for_other_jobs(st, ahead[i]))
			place_unplanned(&e, ahead[i]);
	if (earlier_tasks)
		place_tasks(&e, job, part, earlier_tasks);
	struct sch_estimate result = {place(&e, job, part, earlier_tasks > 0), .pick = e.pick};

	if (e.unplaced)
		result.start_usec =
		    sch__extrapolate_start(st, result.start_usec, e.placed, (uint64_t)e.placed + e.unplaced);
	else if (result.start_usec)
		result.count = e.count;
	sch__limit_line_done(&e.limits);
	sch__overlay_free(&rooms);
	*steps_left -= (int64_t)e.steps;
	return result;
}
