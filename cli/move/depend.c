/* See depend.h. */
#include "cli/move/depend.h"

#include <string.h>

#include "cli/client/people.h"
#include "cli/move/submission.h"
#include "proto/value/array.h"
#include "proto/value/states.h"

int move_depend_parse(const char *shown, struct mu_arena *arena, struct mu_depends *ret, struct mu_err *err)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf open = {0};
	const char *separator = strchr(shown, '?') ? "?" : ",";
	bool failed = false;

	*ret = (struct mu_depends){0};
	for (char *rest = mu_arena_strdup(arena, shown), *state; (state = strsep(&rest, separator));) {
		const char *item = strsep(&state, "(");

		if (state && strcmp(state, "failed)") == 0)
			failed = true;
		else
			mu_buf_printf(&open, "%s%s", open.len ? separator : "", item);
	}
	if (failed && (*separator == ',' || !open.len))
		return mu_fail(err, MU_EDEPENDENCY, "its dependency can never be satisfied");
	return open.len ? mu_depends_parse((char *)open.data, arena, ret, err) : 0;
}

char *move_depend_print(const struct mu_depends *list, struct mu_arena *arena)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf out = {0};

	for (size_t i = 0; i < list->count; i++) {
		struct mu_depend item = list->item[i];

		item.all_tasks = false;
		if (i)
			mu_buf_str(&out, list->any ? "?" : ",");
		mu_depend_print(&item, &out);
	}
	return mu_arena_strdup(arena, out.len ? (char *)out.data : "");
}

/* Removes the item at INDEX, which is satisfied. */
static void satisfy(struct mu_depends *list, size_t index)
{
	memmove(list->item + index, list->item + index + 1, (list->count - index - 1) * sizeof *list->item);
	list->count = list->any ? 0 : list->count - 1;
}

/* ---- how the job or the tasks that an item names have ended ---- */

struct outcome {
	unsigned completed, failed, unfinished;
	int64_t last_start_usec;
};

static void count_state(struct outcome *o, uint32_t state, int64_t start_usec)
{
	o->completed += state == JOB_COMPLETED;
	o->failed += state != JOB_COMPLETED && mu_job_state_ended(state);
	o->unfinished += !mu_job_state_ended(state);
	if (start_usec > o->last_start_usec)
		o->last_start_usec = start_usec;
}

static int count_in_slurm(const struct move *m, const struct mu_depend *item, struct outcome *o,
			  struct mu_err *err)
{
	MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};
	const char *id = item->has_task ? mu_arena_printf(&arena, "%u_%u", item->job, item->task)
					: mu_arena_printf(&arena, "%u", item->job);
	char *rest;

	if (slurm_run(m, WORDS("sacct", "--jobs", id, "-XnP", "--format=Start,State"), &arena, &rest, err))
		return err->code;
	for (char *line; (line = strsep(&rest, "\n"));) {
		const char *start = strsep(&line, "|");
		uint32_t state;

		if (line)
			count_state(o, mu_job_state_parse(strsep(&line, " "), &state) ? JOB_PENDING : state,
				    queue_number(start) * MOVE_USEC);
	}
	return 0;
}

static bool is_due(const struct mu_depend *item, const struct outcome *o)
{
	return !item->minutes || o->last_start_usec + MOVE_USEC * 60 * item->minutes <= cli_now_usec();
}

static bool needs_success(const struct mu_depend *item)
{
	return item->kind == MU_DEPEND_AFTEROK || item->kind == MU_DEPEND_AFTERCORR;
}

/* For a job that has ended. */
static bool is_satisfied(const struct mu_depend *item, const struct outcome *o)
{
	bool succeeded = o->completed && !o->failed;

	return needs_success(item) ? succeeded : item->kind != MU_DEPEND_AFTERNOTOK || !succeeded;
}

/* ---- planning ---- */

static bool has_task(const struct queue_job *j, uint32_t task)
{
	MU_CLEANUP(mu_tasks_free) struct mu_tasks tasks = {0};

	return j->tasks && !mu_tasks_parse(j->tasks, UINT32_MAX, &tasks, NULL) &&
	       mu_tasks_ordinal(&tasks, task) != UINT32_MAX;
}

static bool began_in_slurm(const struct queue_job *j)
{
	if (queue_is_copy(j))
		return j->own[0]->spec->whole_array != NULL;
	return j->submission && j->submission->spec->whole_array;
}

/* 1 if ITEM of J is satisfied, which Slurm may not have noticed yet; 0 if it is open; or an error. */
static int plan_item(const struct move *m, struct queue *q, struct queue_job *j, const struct mu_depend *item,
		     struct mu_err *err)
{
	struct queue_job *parent = queue_find(q, item->job);
	bool queued = parent && (!item->has_task || has_task(parent, item->task));
	const char *problem = NULL;
	struct outcome o = {0};

	if (mu_map_get_u64(&m->cron_jobs, item->job))
		queue_block(q, j, "it waits for a job of a scrontab table");
	/* No job runs when the queue moves, so only a plan meets one. */
	if ((parent && parent->other) || (queued && (item->has_task || !began_in_slurm(parent))))
		return 0;
	if (count_in_slurm(m, item, &o, err))
		return err->code;
	if (!queued && (o.unfinished || !is_due(item, &o)))
		problem = "has run in Slurm too recently";
	else if (queued && (item->kind == MU_DEPEND_AFTERCORR ||
			    (o.failed && (needs_success(item) || item->kind == MU_DEPEND_AFTERNOTOK))))
		problem = "has tasks that ended in Slurm";
	else if (!queued && (!(o.completed + o.failed) || !is_satisfied(item, &o)))
		problem = "is not known to have ended as required";
	if (problem)
		queue_block(q, j,
			    mu_arena_printf(&q->arena, "it waits for job %u, which %s", item->job, problem));
	return !queued && !problem;
}

static int plan_job(const struct move *m, struct queue *q, struct queue_job *j, struct mu_err *err)
{
	size_t component = 0;

	for (const struct queue_record *r = j->record; r; r = r->next, component++) {
		struct mu_depends list;
		struct mu_err why = {0};

		if (move_depend_parse(r->field[FIELD_DEPENDENCY], &q->arena, &list, &why))
			queue_block(q, j, why.text);
		for (size_t i = list.count; i-- > 0 && list.count;) {
			if (list.item[i].kind == MU_DEPEND_SINGLETON)
				continue;
			int satisfied = plan_item(m, q, j, &list.item[i], err);
			if (satisfied < 0)
				return satisfied;
			if (satisfied)
				satisfy(&list, i);
		}
		if (list.count && component <= j->submission->n_component)
			move_component(j->submission, component)->dependency =
			    move_depend_print(&list, &q->arena);
	}
	return 0;
}

int move_depend_plan(const struct move *m, struct queue *q, struct mu_err *err)
{
	for (struct queue_job *j = q->first; j; j = j->next)
		if (j->submission && plan_job(m, q, j, err))
			return err->code;
	return 0;
}
