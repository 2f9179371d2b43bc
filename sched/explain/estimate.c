/* sched/explain/estimate.c: see estimate.h. */
#include "sched/explain/estimate.h"

#include "sched/record/intern.h"
#include "sched/select/line_search.h"
#include "sched/select/place.h"
#include "sched/state/array.h"
#include "sched/state/het_lookup.h"
#include "sched/state/plan.h"
#include "sched/state/precedence.h"
#include "sched/state/queue.h"
#include "sched/state/topology.h"

enum { STEPS_MAX = 2000000, STEPS_PER_JOB = 256 };

struct estimate {
	struct sch_line line;
	struct sch_pick *pick;
	uint32_t count;
	uint64_t steps;
};

/* Places one task or component of JOB as early as it fits, and returns that time; 0: it never does. */
static int64_t place(struct estimate *e, const struct sch_job *job, const struct sch_part *part,
		     bool beside_own_plan)
{
	struct sch_line *line = &e->line;
	struct sch_candidates c;
	struct sch_start_range range = {line->now_usec, INT64_MAX, sch__length(sch__job_limit_in(job, part))};
	int64_t at = 0;

	sch__candidates_init(line->st, job, part, line->arena, &c);
	struct sch_view view = sch__view(line->st, job, part, c.resv);

	view.own = beside_own_plan ? SCH_OWN_ALL : SCH_OWN_NONE;
	e->steps += STEPS_PER_JOB;
	e->count = 0;
	if (!c.request.code)
		at = sch__request_earliest(line, &c.request, &view, &range, sch__switch_moment(line->st, job),
					   e->pick, &e->count);
	if (at)
		sch__line_plan(line, &(struct sch_plan_draft){job, &c.request.need, at, range.length_usec,
							      e->pick, e->count, .starts_now = true});
	sch__candidates_done(&c);
	return e->count ? at : 0;
}

/* Places the tasks and components that have no plan. An array with a throttle counts only up to that. */
static void place_unplanned(struct estimate *e, const struct sch_job *leader)
{
	for (uint32_t k = 0; k < sch__het_size(leader); k++) {
		const struct sch_job *job = sch__het_part(e->line.st, leader, k);
		const struct sch_part *part = job ? sch__plan_part(e->line.st, job) : NULL;

		if (!part)
			continue;
		uint32_t tasks = sch__job_size(job), placed = sch__plan_count(job);

		if (job->array && job->array->throttle && job->array->throttle < tasks)
			tasks = job->array->throttle;
		while (placed < tasks && e->steps < STEPS_MAX && place(e, job, part, true))
			placed++;
	}
}

int64_t sch__estimate_start(const struct sch_state *st, const struct sch_job *job,
			    const struct sch_part *part, struct mu_arena *arena, struct sch_pick *pick,
			    uint32_t *ret_count)
{
	struct estimate e = {.pick = pick};
	struct sch_overlay rooms;
	size_t count;
	const struct sch_job **ahead =
	    sch__jobs_ahead(st, part, sch__queue_key_in(st, job, part), &part->nodes, arena, &count);

	sch__overlay_init(&rooms, st, arena);
	sch__line_init(&e.line, &rooms, arena, &e.steps);
	e.steps = 0;
	for (size_t i = 0; i < count && e.steps < STEPS_MAX; i++)
		if (ahead[i] != job && sch__waits_for_nodes(ahead[i]))
			place_unplanned(&e, ahead[i]);
	int64_t at = e.steps < STEPS_MAX ? place(&e, job, part, false) : 0;

	sch__overlay_free(&rooms);
	*ret_count = at ? e.count : 0;
	return at;
}
