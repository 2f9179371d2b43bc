/* sched/backfill/upcoming.c: see upcoming.h. */
#include "sched/backfill/upcoming.h"

#include "proto/base/map_walk.h"
#include "sched/recurring/crontab.h"
#include "sched/state/account_quota.h"
#include "sched/state/array.h"
#include "sched/state/depend_index.h"
#include "sched/state/depend_int.h"
#include "sched/state/het_lookup.h"
#include "sched/state/precedence.h"

enum {
	STUCK_SEC = 600,    /* Nobody counts on a run that has been completing for longer. */
	LOOKS_MAX = 1024,   /* at jobs that have ended, and again at those with a begin time */
	SUCCESSORS_MAX = 16 /* of one run */
};

struct search {
	const struct sch_state *st;
	struct mu_map *found;
	struct mu_map ending_tasks; /* their number, by array */
	int64_t soon_usec;
	uint32_t looks;
};

static void add(struct search *s, const struct sch_job *job)
{
	if (!job || !job->priority || job->eligible_usec > s->soon_usec || sch__het_leader(s->st, job) != job)
		return;
	for (uint32_t k = 0; k < sch__het_size(job); k++) {
		struct sch_job *component = sch__het_part(s->st, job, k);

		if (component)
			mu_map_put_u64(s->found, sch__queue_key(s->st, component), component);
	}
}

/* ---- dependencies ---- */

static bool outcome_suits(const struct mu_depend *item, bool has_succeeded)
{
	if (item->kind == MU_DEPEND_AFTEROK || item->kind == MU_DEPEND_AFTERCORR)
		return has_succeeded;
	return item->kind == MU_DEPEND_AFTERNOTOK ? !has_succeeded : item->kind != MU_DEPEND_AFTER;
}

static bool is_ending_for_good(const struct sch_job *job)
{
	return job && job->state == JOB_COMPLETING && !job->requeue_after;
}

/* The first job of the same user and name as JOB that is not ending; NULL if there is none. */
static const struct sch_job *next_of_name(const struct sch_state *st, const struct sch_job *job)
{
	uint8_t key[20];

	sch__depend_name_key(key, job, 0, 0);
	for (uint32_t i = 0; i < SUCCESSORS_MAX; i++) {
		const struct sch_job *next =
		    sch__packed_seek(&st->named, key, sizeof key, true, &(struct sch_packed_walk){0});

		if (!next || next->who->uid != job->who->uid || next->name_key != job->name_key)
			return NULL;
		if (!is_ending_for_good(next))
			return next;
		sch__depend_name_key(key, next, next->id_offset + sch__job_kin(next), next->id);
	}
	return NULL;
}

/* Whether ITEM of JOB is met once the runs are gone that have ended, of which ENDED is one. */
static bool is_met_soon(const struct search *s, const struct sch_job *job, const struct mu_depend *item,
			const struct sch_job *ended)
{
	const struct sch_array *array = sch__array(s->st, item->job);
	const struct sch_job *parent = sch__job(s->st, item->job);

	if (item->kind == MU_DEPEND_SINGLETON)
		return next_of_name(s->st, job) == job;
	if (array && item->has_task)
		parent = sch__array_task(s->st, array, item->task);
	else if (array && item->kind == MU_DEPEND_AFTERCORR && job->array)
		parent = sch__array_task(s->st, array, job->tasks ? ended->task : job->task);
	else if (array)
		return !array->waiting &&
		       (uintptr_t)mu_map_get_u64(&s->ending_tasks, array->id) == array->active &&
		       outcome_suits(item, !array->failed && ended->end_state == JOB_COMPLETED);
	return is_ending_for_good(parent) && outcome_suits(item, parent->end_state == JOB_COMPLETED);
}

static void add_if_released(struct search *s, const struct sch_job *job, const struct sch_job *ended)
{
	const struct sch_job_rare *rare = sch__rare(job);
	bool is_met = false;

	s->looks++;
	if (job->state != JOB_PENDING || job->reason != REASON_Dependency || !rare->waits)
		return;
	for (uint32_t i = 0; i < rare->depend_count; i++) {
		if (rare->depend[i] != OPEN)
			continue;
		is_met = is_met_soon(s, job, &rare->waits->item[i], ended);
		if (is_met == job->depend_any) /* That decides the list. */
			break;
	}
	if (is_met)
		add(s, job);
}

static void add_dependents(struct search *s, uint32_t parent, uint32_t first_slot,
			   const struct sch_job *ended)
{
	uint8_t key[SCH_EDGE_KEY_BYTES];
	struct sch_edge edge;

	sch__edge_key_before(key, parent, first_slot);
	for (uint32_t i = 0; i < SUCCESSORS_MAX && sch__edge_next(s->st, key, &edge) && edge.parent == parent;
	     i++)
		add_if_released(s, edge.child, ended);
}

/* ---- all ways ---- */

static void add_successors(struct search *s, const struct sch_job *ended)
{
	const struct sch_array *array = ended->array;

	if (ended->requeue_after) {
		if (!ended->hold_after && !ended->run->idle_gpus.preempted)
			add(s, sch__het_leader(s->st, ended));
		return;
	}
	const struct sch_job *namesake = next_of_name(s->st, ended);

	if (namesake)
		add_if_released(s, namesake, ended);
	add_dependents(s, ended->id, SCH_SLOT_SUCCESS, ended);
	if (!array)
		return;
	uintptr_t tasks = (uintptr_t)mu_map_get_u64(&s->ending_tasks, array->id) + 1;

	mu_map_put_u64(&s->ending_tasks, array->id, (void *)tasks);
	add_dependents(s, array->id, SCH_SLOT_SUCCESS, ended);
	add_dependents(s, array->id, SCH_SLOT_TASK + ended->task, ended);
	if (array->active + array->retries == array->throttle && tasks + array->retries <= array->waiting)
		add(s, ended);
}

/* It was requeued, or submitted with a short delay, as by a script that submits itself again. A frequent scrontab entry
 * would keep its place for ever. */
static bool continues_a_run(const struct sch_state *st, const struct sch_job *job)
{
	return !sch__cron_recurs(st, job) &&
	       (job->restarts || job->eligible_usec - job->submit_usec <= SCH_BEGIN_SOON_SEC * SCH_USEC);
}

uint32_t sch__find_upcoming_jobs(const struct sch_state *st, struct mu_map *ret)
{
	struct search s = {st, ret, .soon_usec = st->cluster->now_usec + SCH_BEGIN_SOON_SEC * SCH_USEC};
	const struct sch_job *job = NULL;
	struct mu_map_walk walk;
	uint64_t key = 0;

	mu_map_walk_from_u64(&walk, &st->ending, 0);
	for (; s.looks < LOOKS_MAX && (job = mu_map_walk_next_u64(&walk, &key)); s.looks++)
		if (st->cluster->last_tick_usec - job->end_usec < STUCK_SEC * SCH_USEC)
			add_successors(&s, job);
	mu_map_clear(&s.ending_tasks);
	mu_map_walk_from_u64(&walk, &st->begins, 0);
	for (; s.looks < 2 * LOOKS_MAX && (job = mu_map_walk_next_u64(&walk, &key)) &&
	       (int64_t)key <= s.soon_usec;
	     s.looks++)
		if (job->reason == REASON_BeginTime && continues_a_run(st, job))
			add(&s, job);
	return s.looks;
}
