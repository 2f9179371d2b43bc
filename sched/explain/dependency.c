/* sched/explain/dependency.c: see dependency.h. */
#include "sched/explain/dependency.h"

#include "sched/job/depend.h"
#include "sched/state/array.h"
#include "sched/state/depend_index.h"
#include "sched/state/depend_int.h"

enum { STEPS_PER_VISIT = 50 };

const struct sch_job *sch__awaited_job(const struct sch_state *st, const struct sch_job *j,
				       const struct mu_depend *item)
{
	const struct sch_array *array = sch__array(st, item->job);
	const struct sch_job *unfinished = NULL;
	struct sch_array_at at = {0};
	uint8_t key[20];

	if (item->kind == MU_DEPEND_SINGLETON) {
		sch__depend_name_key(key, j, 0, 0);
		return sch__packed_seek(&st->named, key, sizeof(key), false, &(struct sch_packed_walk){0});
	}
	if (!array)
		return sch__job(st, item->job);
	if (item->has_task)
		return sch__array_task(st, array, item->task);
	if (item->kind == MU_DEPEND_AFTERCORR && j->array && !j->tasks)
		return sch__array_task(st, array, j->task);
	for (const struct sch_job *task = sch__array_each(st, array, &at); task;
	     task = sch__array_each(st, array, &at)) {
		if (!mu_job_state_ended(task->state))
			unfinished = unfinished ? unfinished : task;
		else if (task->state != JOB_COMPLETED && item->kind == MU_DEPEND_AFTEROK)
			return task;
	}
	return unfinished ? unfinished : sch__job(st, item->job);
}

/* The records that sch__awaited_job may have to look at. */
static uint32_t search_steps(const struct sch_state *st, const struct sch_job *j,
			     const struct mu_depend *item)
{
	const struct sch_array *array = sch__array(st, item->job);
	bool corresponds = item->kind == MU_DEPEND_AFTERCORR && j->array && !j->tasks;

	return array && !item->has_task && !corresponds ? array->refs : 1;
}

/* A job that the first one waits for, directly or not. */
struct link {
	const struct sch_job *job;
	bool binding; /* no alternative or deadline lets the jobs before it go on without it */
};

/* From the easiest to remove to the hardest. */
enum root_kind { ROOT_NONE, ROOT_ACTIVE, ROOT_PENDING, ROOT_HELD, ROOT_STUCK };

static enum root_kind kind_of(const struct link *link)
{
	const struct sch_job *j = link->job;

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
	const struct sch_job *j = link.job;
	struct mu_depends d;

	if (j->state != JOB_PENDING || sch__depend(j) != SCH_DEPEND_OPEN)
		return;
	sch__depend_items_of(j, &arena, &d);
	*steps_left -= (int64_t)d.count;
	for (size_t i = 0; i < d.count && i < sch__rare(j)->depend_count && (*steps_left > 0); i++) {
		if (sch__rare(j)->depend[i] == DONE || sch__rare(j)->depend[i] == NEVER)
			continue;
		*steps_left -= search_steps(st, j, &d.item[i]);
		struct link next = {sch__awaited_job(st, j, &d.item[i]), false};

		if (!next.job || mu_map_get_u64(seen, next.job->id))
			continue;
		next.binding =
		    link.binding && !(j->depend_any && d.count > 1) && !sch__rare(next.job)->deadline_usec;
		mu_map_put_u64(seen, next.job->id, seen);
		mu_buf_add(queue, &next, sizeof(next));
	}
}

static Mu__WaitJob *describe_failed_parent(const struct sch_state *st, const struct sch_job *j,
					   struct mu_arena *arena)
{
	struct mu_depends d;

	sch__depend_items_of(j, arena, &d);
	for (size_t i = 0; i < d.count && i < sch__rare(j)->depend_count; i++) {
		const struct sch_job *parent =
		    sch__rare(j)->depend[i] == NEVER ? sch__awaited_job(st, j, &d.item[i]) : NULL;

		if (parent)
			return sch__describe_job(parent, arena);
	}
	return NULL;
}

bool sch__describe_root(const struct sch_state *st, const struct sch_job *parent, int64_t *steps_left,
			struct mu_arena *arena, Mu__Obstacle *ret)
{
	MU_CLEANUP(mu_map_clear) struct mu_map seen = {0};
	MU_CLEANUP(mu_buf_free) struct mu_buf queue = {0};
	enum root_kind worst = ROOT_NONE;
	const struct sch_job *root = NULL;

	mu_buf_add(&queue, &(struct link){parent, !sch__rare(parent)->deadline_usec}, sizeof(struct link));
	for (size_t i = 0; i < queue.len / sizeof(struct link) && *steps_left > 0 && worst != ROOT_STUCK;
	     i++) {
		struct link link = ((const struct link *)(void *)queue.data)[i];

		if (kind_of(&link) > worst) {
			worst = kind_of(&link);
			root = link.job;
		}
		add_parents(st, link, &seen, &queue, steps_left);
		*steps_left -= STEPS_PER_VISIT;
	}
	if (!root)
		return false;
	ret->root = sch__describe_job(root, arena);
	if (worst == ROOT_STUCK) {
		SCH_SET(ret->root, reason, REASON_DependencyNeverSatisfied); /* even if it is held too */
		ret->failed = describe_failed_parent(st, root, arena);
	}
	return worst == ROOT_STUCK;
}
