/* sched/explain/dependency.c: see dependency.h. */
#include "sched/explain/dependency.h"

#include "sched/state/array.h"
#include "sched/state/depend_index.h"
#include "sched/state/depend_int.h"
#include "sched/state/het_lookup.h"

enum { STEPS_PER_VISIT = 50 };

struct sch_job_task sch__job_task(const struct sch_job *job, const uint32_t *task)
{
	if (!job || !job->array)
		return (struct sch_job_task){.job = job};
	if (!job->tasks)
		return (struct sch_job_task){job, true, job->task};
	if (task)
		return (struct sch_job_task){job, true, *task};
	return (struct sch_job_task){job, true,
				     mu_tasks_index(&job->array->tasks, mu_runs_next(job->tasks, 0))};
}

Mu__WaitJob *sch__describe_task(struct sch_job_task task, struct mu_arena *arena)
{
	Mu__WaitJob *row = sch__describe_job(task.job, arena);

	if (task.has_task)
		row->id = mu_arena_printf(arena, "%u_%u", task.job->array->id, task.task);
	return row;
}

/* False if ITEM of WAITER is on all tasks of ARRAY. */
static bool names_task(const struct sch_array *array, struct sch_job_task waiter,
		       const struct mu_depend *item, uint32_t *ret_task)
{
	*ret_task = item->has_task ? item->task : waiter.task;
	if (item->has_task)
		return true;
	return item->kind == MU_DEPEND_AFTERCORR && waiter.has_task &&
	       mu_tasks_ordinal(&array->tasks, waiter.task) != UINT32_MAX;
}

/* Orders the tasks that have not ended by when they will. */
static int64_t lateness(const struct sch_state *st, const struct sch_job *task)
{
	if (task->state == JOB_PENDING)
		return task->priority ? INT64_MAX - 1 : INT64_MAX;
	int64_t end_usec = sch__release_time(task, st->cluster->now_usec);

	return end_usec ? end_usec : INT64_MAX - 2;
}

static const struct sch_job *decisive_task(const struct sch_state *st, const struct sch_array *array,
					   const struct mu_depend *item)
{
	bool needs_success = item->kind == MU_DEPEND_AFTEROK || item->kind == MU_DEPEND_AFTERCORR;
	const struct sch_job *last = NULL, *failed = NULL;
	struct sch_array_at at = {0};

	for (const struct sch_job *task; (task = sch__array_each(st, array, &at));) {
		bool has_ended = mu_job_state_ended(task->state);

		if (task->state == JOB_CANCELLED && needs_success) /* Unlike a failed one, it is not rerun. */
			return task;
		if (has_ended && task->state != JOB_COMPLETED && needs_success && !failed)
			failed = task;
		if (!has_ended && (!last || lateness(st, task) >= lateness(st, last)))
			last = task;
	}
	if (failed)
		return failed;
	return last ? last : sch__job(st, item->job);
}

struct sch_job_task sch__awaited_job(const struct sch_state *st, struct sch_job_task waiter,
				     const struct mu_depend *item)
{
	const struct sch_array *array = sch__array(st, item->job);
	struct sch_job_task awaited = {0};
	uint8_t key[20];

	if (item->kind == MU_DEPEND_SINGLETON) {
		sch__depend_name_key(key, waiter.job, 0, 0);
		awaited.job =
		    sch__packed_seek(&st->named, key, sizeof(key), false, &(struct sch_packed_walk){0});
	} else if (!array) {
		awaited.job = sch__job(st, item->job);
	} else if (names_task(array, waiter, item, &awaited.task)) {
		awaited.job = sch__array_task(st, array, awaited.task);
		awaited.has_task = true;
	} else {
		awaited.job = decisive_task(st, array, item);
	}
	return awaited;
}

void sch__describe_namesakes(const struct sch_state *st, const struct sch_job *j, int64_t *steps_left,
			     struct mu_arena *arena, Mu__Obstacle *ret)
{
	struct sch_job_list list = {0};
	struct sch_packed_walk walk = {0};
	uint8_t key[20];

	sch__depend_name_key(key, j, 0, 0);
	const struct sch_job *next = sch__packed_seek(&st->named, key, sizeof(key), false, &walk);

	while (next && sch__job_kin(next) != sch__job_kin(j) && --*steps_left > 0) {
		if (next->state == JOB_PENDING && next->id != ret->job[0]->job)
			sch__job_list_append(&list, next, arena);
		next = sch__packed_next(&walk);
	}
	ret->queued = list.job;
	ret->n_queued = list.named;
	SCH_SET(ret, queued_count, list.count);
}

/* The records that sch__awaited_job may have to look at. */
static uint32_t search_steps(const struct sch_state *st, struct sch_job_task waiter,
			     const struct mu_depend *item)
{
	const struct sch_array *array = sch__array(st, item->job);
	uint32_t task;

	return array && !names_task(array, waiter, item, &task) ? array->refs : 1;
}

/* A job that the first one waits for, directly or not. */
struct link {
	struct sch_job_task awaited;
	bool binding; /* no alternative or deadline lets the jobs before it go on without it */
};

/* From the easiest to remove to the hardest. */
enum root_kind { ROOT_NONE, ROOT_ACTIVE, ROOT_PENDING, ROOT_HELD, ROOT_STUCK };

static enum root_kind kind_of(const struct link *link)
{
	const struct sch_job *j = link->awaited.job;

	if (j->state != JOB_PENDING)
		return mu_job_state_ended(j->state) ? ROOT_NONE : ROOT_ACTIVE;
	if (sch__depend(j) == SCH_DEPEND_NEVER)
		return link->binding ? ROOT_STUCK : ROOT_NONE;
	if (!j->priority)
		return ROOT_HELD;
	return sch__depend(j) == SCH_DEPEND_MET ? ROOT_PENDING : ROOT_NONE;
}

static void add_parents(const struct sch_state *st, struct link link, struct mu_map *seen,
			struct mu_buf *queue, int64_t *steps_left)
{
	MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};
	const struct sch_job *j = link.awaited.job;
	struct sch_job_task waiter = link.awaited;
	struct mu_depends d;

	if (j->state != JOB_PENDING || sch__depend(j) != SCH_DEPEND_OPEN)
		return;
	sch__depend_items_of(j, &arena, &d);
	*steps_left -= (int64_t)d.count;
	for (size_t i = 0; i < d.count && i < sch__rare(j)->depend_count && (*steps_left > 0); i++) {
		if (sch__rare(j)->depend[i] == DONE || sch__rare(j)->depend[i] == NEVER)
			continue;
		*steps_left -= search_steps(st, waiter, &d.item[i]);
		struct link next = {sch__awaited_job(st, waiter, &d.item[i]), false};
		const struct sch_job *parent = next.awaited.job;

		if (!parent || mu_map_get_u64(seen, parent->id))
			continue;
		next.binding =
		    link.binding && !(j->depend_any && d.count > 1) && !sch__rare(parent)->deadline_usec;
		mu_map_put_u64(seen, parent->id, seen);
		mu_buf_add(queue, &next, sizeof(next));
	}
}

static Mu__WaitJob *describe_failed_parent(const struct sch_state *st, struct sch_job_task waiter,
					   struct mu_arena *arena)
{
	const struct sch_job *j = waiter.job;
	struct mu_depends d;

	sch__depend_items_of(j, arena, &d);
	for (size_t i = 0; i < d.count && i < sch__rare(j)->depend_count; i++) {
		if (sch__rare(j)->depend[i] != NEVER)
			continue;
		struct sch_job_task parent = sch__awaited_job(st, waiter, &d.item[i]);

		if (parent.job)
			return sch__describe_task(parent, arena);
	}
	return NULL;
}

bool sch__describe_root(const struct sch_state *st, struct sch_job_task parent, int64_t *steps_left,
			struct mu_arena *arena, Mu__Obstacle *ret)
{
	MU_CLEANUP(mu_map_clear) struct mu_map seen = {0};
	MU_CLEANUP(mu_buf_free) struct mu_buf queue = {0};
	enum root_kind worst = ROOT_NONE;
	struct sch_job_task root = {0};

	mu_buf_add(&queue, &(struct link){parent, !sch__rare(parent.job)->deadline_usec},
		   sizeof(struct link));
	for (size_t i = 0; i < queue.len / sizeof(struct link) && *steps_left > 0 && worst != ROOT_STUCK;
	     i++) {
		struct link link = ((const struct link *)(void *)queue.data)[i];

		if (kind_of(&link) > worst) {
			worst = kind_of(&link);
			root = link.awaited;
		}
		add_parents(st, link, &seen, &queue, steps_left);
		*steps_left -= STEPS_PER_VISIT;
	}
	if (!root.job)
		return false;
	ret->root = sch__describe_task(root, arena);
	if (worst == ROOT_STUCK) {
		SCH_SET(ret->root, reason, REASON_DependencyNeverSatisfied); /* even if it is held too */
		ret->failed = describe_failed_parent(st, root, arena);
	}
	return worst == ROOT_STUCK;
}
