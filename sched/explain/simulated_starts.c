/* sched/explain/simulated_starts.c: see simulated_starts.h. */
#include "sched/explain/simulated_starts.h"

#include <stdlib.h>

#include "sched/explain/simulate.h"
#include "sched/explain/simulated_order.h"
#include "sched/state/array.h"

struct starts {
	const struct sch_state *st;
	struct mu_map by_job; /* the ID of a record of ST -> int64_t, its first start */
	struct mu_arena arena;
};

static void note_start(struct starts *s, const struct sch_simulated_end *run)
{
	const struct sch_array *array = run->array ? sch__array(s->st, run->array) : NULL;
	const struct sch_job *job =
	    array ? sch__array_task(s->st, array, run->task) : sch__job(s->st, run->job);

	if (!job || job->state != JOB_PENDING || run->start_usec < s->st->cluster->now_usec)
		return;
	int64_t *first_usec = mu_map_get_u64(&s->by_job, job->id);

	if (!first_usec)
		mu_map_put_u64(&s->by_job, job->id,
			       mu_arena_dup(&s->arena, &run->start_usec, sizeof(int64_t)));
	else if (run->start_usec < *first_usec)
		*first_usec = run->start_usec;
}

static void correct_plans(const struct starts *s, const Mu__WaitRow *wait, Mu__WaitJob **jobs, size_t count)
{
	for (size_t i = 0; i < count; i++) {
		const int64_t *start_usec = mu_map_get_u64(&s->by_job, jobs[i]->job);
		/* Plans follow the queue, but jobs within a quota start out of turn. */
		bool plan_may_hold =
		    !s->st->accounts.quotas && jobs[i]->plan_usec >= wait->simulated_usec - SAME_TIME_USEC;

		if (start_usec && llabs(*start_usec - jobs[i]->plan_usec) > SAME_TIME_USEC)
			SCH_SET(jobs[i], plan_usec, *start_usec);
		else if (!start_usec && !plan_may_hold)
			SCH_SET(jobs[i], plan_usec, 0);
	}
}

void sch__use_simulated_starts(const struct sch_state *st, const struct sch_state *future,
			       const struct mu_buf *ends, Mu__WaitRow *wait)
{
	const struct sch_simulated_end *list = (const void *)ends->data;
	struct starts s = {.st = st};
	uint64_t id = 0;

	if (!wait->simulated)
		return;
	for (size_t i = 0; i < ends->len / sizeof(*list); i++)
		note_start(&s, &list[i]);
	for (const struct sch_job *j; (j = mu_map_next_u64(&future->living, id + 1, &id));)
		note_start(&s, &(struct sch_simulated_end){.job = j->id,
							   .array = j->array ? j->array->id : 0,
							   .task = j->task,
							   .start_usec = j->start_usec});
	for (size_t i = 0; i < wait->n_obstacle; i++) {
		Mu__Obstacle *o = wait->obstacle[i];

		correct_plans(&s, wait, o->job, o->n_job);
		correct_plans(&s, wait, o->queued, o->n_queued);
	}
	mu_map_clear(&s.by_job);
	mu_arena_free(&s.arena);
}
