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
	int64_t at = line->now_usec, length = sch__length(sch__job_limit_in(job, part));

	sch__candidates_init(line->st, job, part, line->arena, &c);
	mu_bits_and(&c.nodes, &line->st->usable);
	e->steps += STEPS_PER_JOB;
	line->me = job;
	line->siblings = beside_own_plan;
	line->in = c.resv;
	line->licenses = sch__text(job->licenses);
	e->count =
	    c.code ? 0 : sch__line_choose(line, &c.need, &c.nodes, &c.required, at, at + length, e->pick);
	if (!c.code && !e->count)
		at = sch__line_earliest(line, &c.need, &c.nodes, &c.required, length, INT64_MAX, e->pick,
					&e->count);
	if (at && e->count)
		sch__line_plan(line, job, &c.need, at, at + length, e->pick, e->count);
	sch__candidates_done(&c);
	return e->count ? at : 0;
}

/* Places the tasks and components that have no plan. An array with a throttle counts only up to that. */
static void place_unplanned(struct estimate *e, const struct sch_job *leader)
{
	for (uint32_t k = 0; k < sch__het_size(leader); k++) {
		const struct sch_job *job = sch__het_part(e->line.st, leader, k);
		const struct sch_part *part = job ? sch__first_part(e->line.st, job) : NULL;

		if (!part)
			continue;
		uint32_t tasks = sch__job_size(job), placed = job->plan_start_usec != 0;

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
