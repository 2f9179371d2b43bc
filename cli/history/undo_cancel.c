/* cli/history/undo_cancel.c: see undo_cancel.h. */
#include "cli/history/undo_cancel.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "cli/client/ask.h"
#include "cli/client/caller.h"
#include "cli/client/query.h"
#include "cli/client/query_fields.h"
#include "cli/format/array.h"
#include "cli/history/event_stream.h"
#include "cli/history/undo_command.h"
#include "cli/history/undo_depend.h"
#include "proto/schema/pb.h"
#include "proto/value/array.h"
#include "proto/value/depend.h"
#include "log/client/restore.h"
#include "proto/value/states.h"

/* Cancelled jobs that are submitted again as one: a job, or tasks of an array that have the same options. */
struct group {
	const Mu__JobRow *job;
	struct mu_bits tasks;
	struct group *next; /* of the same array */
};

/* A job that an earlier run of muster undo has submitted. The groups of an array have one each. */
struct restoration {
	const Mu__JobRow *job;
	const struct restoration *next;
};

struct plan {
	struct undo *u;
	struct mu_map whole;	/* job or array ID -> non-NULL */
	struct mu_map parts;	/* array ID -> struct mu_bits of task indexes */
	struct mu_map groups;	/* job or array ID -> struct group */
	struct mu_map restored; /* "UID ORIGINAL_ID" -> struct restoration */
	uint64_t further_pos;	/* of the last cancellation that is not included */
	int64_t last_usec;
	Mu__JobSignal last_counts; /* of the last one included; its arrays are not valid */
};

static void plan_done(struct plan *p)
{
	uint64_t id = 0;

	for (struct mu_bits *b = mu_map_next_u64(&p->parts, 0, &id); b;
	     b = mu_map_next_u64(&p->parts, id + 1, &id)) {
		mu_bits_free(b);
		free(b);
	}
	for (struct group *g = mu_map_next_u64(&p->groups, 0, &id); g;
	     g = mu_map_next_u64(&p->groups, id + 1, &id))
		for (; g; g = g->next)
			mu_bits_free(&g->tasks);
	mu_map_clear(&p->whole);
	mu_map_clear(&p->parts);
	mu_map_clear(&p->groups);
	mu_map_clear(&p->restored);
}

/* ---- what was cancelled ---- */

static void add_targets(struct plan *p, const Mu__JobSignal *signal)
{
	for (size_t i = 0; i < signal->n_job; i++)
		mu_map_put_u64(&p->whole, signal->job[i], p);
	for (size_t i = 0; i < signal->n_some; i++) {
		struct mu_bits *tasks = mu_map_get_u64(&p->parts, signal->some[i]->job);

		if (!tasks && !(tasks = calloc(1, sizeof *tasks)))
			abort();
		mu_map_put_u64(&p->parts, signal->some[i]->job, tasks);
		undo_add_tasks(tasks, signal->some[i]->tasks);
	}
	p->last_counts = *signal;
}

static int take_later_event(void *arg, const Mu__EventRow *row, struct mu_err *err)
{
	struct plan *p = arg;
	const struct undo *u = p->u;
	const Mu__Event *e = row->event;

	if (!u->to_pos && row->time_usec > p->last_usec + undo_command_gap_usec(&p->last_counts))
		return EVENT_STREAM_STOP;
	if (!undo_is_cancellation(e) || row->code || e->author->uid != u->event->author->uid ||
	    (row->pos == u->pos && row->part <= u->n))
		return 0;
	int64_t pause_usec = row->time_usec - p->last_usec;

	p->last_usec = row->time_usec;
	if (!u->to_pos && (p->further_pos || !undo_continues_command(&p->last_counts, e->job_signal))) {
		if (pause_usec > UNDO_BURST_USEC)
			return EVENT_STREAM_STOP;
		p->further_pos = row->pos;
		return 0;
	}
	add_targets(p, e->job_signal);
	return 0;
}

/* Notes the jobs that earlier runs of muster undo have submitted. */
static int find_restored(struct plan *p, struct mu_err *err)
{
	Mu__Query query = cli_query_for(MU__WHAT__WHAT_ACCT);
	void **rows;
	size_t count = 0;
	bool any = false;
	int rc = undo_has_restored_since(p->u, p->u->pos, &any, err);

	if (rc || !any)
		return rc;
	query.has_from_usec = query.has_slim = query.slim = 1;
	query.from_usec = p->u->time_usec;
	rc = cli_query_all(p->u->c, &query, &mu__hist_row__descriptor, &rows, &count, err);
	for (size_t i = 0; !rc && i < count; i++) {
		Mu__JobRow *j = ((Mu__HistRow *)rows[i])->job;
		const char *origin = j && j->submit_pos > p->u->pos ? mu_restored_from(j->spec) : NULL;

		if (!origin)
			continue;
		const char *key = mu_arena_printf(&p->u->c->arena, "%u %s", j->uid, origin);
		struct restoration found = {j, mu_map_get_str(&p->restored, key)};

		if (!found.next || cli_job_family(found.next->job) != cli_job_family(j))
			mu_map_put_str(&p->restored, key,
				       mu_arena_dup(&p->u->c->arena, &found, sizeof found));
	}
	return rc;
}

static bool same_options(const Mu__JobRow *a, const Mu__JobRow *b)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf x = {0}, y MU_CLEANUP(mu_buf_free) = {0};

	mu_pb_pack(&a->spec->base, &x);
	mu_pb_pack(&b->spec->base, &y);
	return !a->priority == !b->priority && x.len == y.len && memcmp(x.data, y.data, x.len) == 0;
}

/* Fills TASKS with those of J's tasks that were cancelled. False if nothing of J was. */
static bool was_cancelled(struct plan *p, const Mu__JobRow *j, struct mu_bits *tasks)
{
	const struct mu_bits *part = j->array_job ? mu_map_get_u64(&p->parts, j->array_job) : NULL;
	bool whole = mu_map_get_u64(&p->whole, j->id) || mu_map_get_u64(&p->whole, undo_job_family(j));

	/* Cancelling one component of a pending job cancels all of them. */
	for (uint32_t k = 0; j->state == JOB_PENDING && k < j->het_count; k++)
		whole = whole || mu_map_get_u64(&p->whole, j->het_job + k);
	if (!j->spec || (!whole && !part) || mu_job_state_ended(j->state) || j->state == JOB_COMPLETING)
		return false;
	undo_add_row_tasks(tasks, j);
	if (!whole)
		mu_bits_and(tasks, part);
	return !j->array_job || mu_bits_count(tasks);
}

/* The job as which J, or any of its TASKS, was submitted again; NULL if there is none. */
static const Mu__JobRow *find_restoration(struct plan *p, const Mu__JobRow *j, const struct mu_bits *tasks)
{
	const char *key = mu_arena_printf(&p->u->c->arena, "%u %u", j->uid, undo_job_family(j));

	for (const struct restoration *r = mu_map_get_str(&p->restored, key); r; r = r->next) {
		MU_CLEANUP(mu_bits_free) struct mu_bits done = {0};

		undo_add_tasks(&done, r->job->spec->array);
		if (!j->array_job || mu_bits_intersects(tasks, &done))
			return r->job;
	}
	return NULL;
}

static void add_job(struct plan *p, const Mu__JobRow *j)
{
	MU_CLEANUP(mu_bits_free) struct mu_bits tasks = {0};
	struct undo *u = p->u;

	if (j->het_offset || !was_cancelled(p, j, &tasks))
		return;
	if (!j->spec->batch) {
		UNDO_CANNOT(u, "job %u was interactive: run its srun or salloc again", j->id);
		return;
	}
	const Mu__JobRow *again = find_restoration(p, j, &tasks);
	struct group *first = mu_map_get_u64(&p->groups, undo_job_family(j)), *g = first;

	if (again) {
		UNDO_CANNOT(u, "job %s was already resubmitted as job %u", undo_job_label(u, j, &tasks),
			    undo_job_family(again));
		undo_note_restored(u, undo_job_family(j), undo_job_family(again), again->spec->array);
		if (j->array_job)
			mu_bits_or(&undo_depend_array(u, j->array_job)->restored, &tasks);
		return;
	}
	if (j->uid != cli_uid() && u->level < (j->uid ? CALLER_ADMINISTRATOR : CALLER_ROOT)) {
		UNDO_CANNOT(u, "job %s belongs to %s: only %s can restore it", undo_job_label(u, j, &tasks),
			    j->user ? j->user : "?", j->uid ? "its owner or an administrator" : "root");
		return;
	}
	if (j->state != JOB_PENDING && !u->running) {
		UNDO_CANNOT(u,
			    "job %s was %s: its progress is lost; --running submits it again, but keeps its "
			    "dependents and array limit only in the first --apply",
			    undo_job_label(u, j, &tasks), mu_job_state_long(j->state));
		return;
	}
	while (g && !same_options(g->job, j))
		g = g->next;
	if (!g) {
		g = mu_arena_alloc(&u->c->arena, sizeof *g);
		*g = (struct group){.job = j, .next = first};
		mu_map_put_u64(&p->groups, undo_job_family(j), g);
	}
	mu_bits_or(&g->tasks, &tasks);
	if (j->array_job)
		mu_bits_or(&undo_depend_array(u, j->array_job)->restored, &tasks);
}

static void note_remaining_tasks(struct undo *u, const Mu__JobRow *j)
{
	struct undo_array *array = j->array_job ? mu_map_get_u64(&u->arrays, j->array_job) : NULL;

	if (!array || !j->spec || mu_job_state_ended(j->state))
		return;
	undo_add_row_tasks(&array->remaining, j);
	mu_bits_andnot(&array->remaining, &array->restored);
}

/* ---- dependencies ---- */

/* Whether this or an earlier run of muster undo submits the job or array ID again. */
static bool is_restored(const struct plan *p, uint32_t id)
{
	return mu_map_get_u64(&p->groups, id) || mu_map_get_u64(&p->u->restored, id);
}

static bool names_job(const struct mu_depends *d, uint32_t id)
{
	for (size_t i = 0; i < d->count; i++)
		if (d->item[i].job == id)
			return true;
	return false;
}

/* Whether the dependency OLD names a restored job that CURRENT does not follow yet. Both may be NULL. */
static bool needs_redirection(struct plan *p, const char *old, const char *current)
{
	struct mu_depends was = undo_depend_items(p->u, old), is = undo_depend_items(p->u, current);

	for (size_t i = 0; i < was.count; i++) {
		const struct undo_restored *r = mu_map_get_u64(&p->u->restored, was.item[i].job);

		if (undo_depend_stays(p->u, &was.item[i]))
			continue;
		if (mu_map_get_u64(&p->groups, was.item[i].job) || (r && !names_job(&is, r->job)))
			return true;
	}
	return false;
}

static void explain_hold(struct undo *u, const Mu__JobRow *j, uint32_t array)
{
	UNDO_CANNOT(
	    u,
	    "the dependency of job %u on array %u cannot be carried over exactly, so the job will be held: "
	    "release it when it may run",
	    undo_job_family(j), array);
}

static void hold_dependent(struct undo *u, const Mu__JobRow *j, uint32_t array)
{
	Mu__JobHold *hold = UNDO_NEW(u, Mu__JobHold, MU__JOB_HOLD__INIT);

	explain_hold(u, j, array);
	hold->job = mu_arena_dup(&u->c->arena, &j->id, sizeof j->id);
	hold->n_job = 1;
	undo_step_event(u, MU__EVENT__KIND_JOB_HOLD, mu_arena_printf(&u->c->arena, "job %u: held", j->id))
	    ->job_hold = hold;
}

/* Jobs that were not cancelled, but waited for one that was, wait for its restoration instead. */
static void redirect_dependents(struct plan *p, void *const *before, size_t count, const struct mu_map *now)
{
	struct undo *u = p->u;

	for (size_t i = 0; i < count; i++) {
		const Mu__JobRow *was = before[i], *is = mu_map_get_u64(now, was->id);
		char *dependency =
		    was->spec && !is_restored(p, undo_job_family(was)) ? undo_depend_open(u, was) : NULL;

		if (!dependency ||
		    !needs_redirection(p, dependency, is && is->spec ? is->spec->dependency : NULL))
			continue;
		if (!is || is->state != JOB_PENDING || !is->spec ||
		    !undo_same(is->spec->dependency, was->spec->dependency)) {
			UNDO_CANNOT(u,
				    "job %u depended on a cancelled job, and has started, ended or been "
				    "changed since",
				    was->id);
			continue;
		}
		if (is->uid != cli_uid() && u->level < CALLER_OPERATOR) {
			UNDO_CANNOT(u,
				    "job %u of %s keeps its dependency on the cancelled job: an operator can "
				    "finish this with muster undo @%" PRIu64 ".%u --apply",
				    was->id, is->user ? is->user : "?", u->pos, u->n);
			continue;
		}
		uint32_t inexact = undo_depend_inexact(u, was);

		if (inexact && is->priority)
			hold_dependent(u, was, inexact);
		Mu__JobUpdate *update = UNDO_NEW(u, Mu__JobUpdate, MU__JOB_UPDATE__INIT);
		update->has_job = 1;
		update->job = was->id;
		update->spec = UNDO_NEW(u, Mu__JobSpec, MU__JOB_SPEC__INIT);
		update->spec->dependency = dependency;
		undo_step_event(
		    u, MU__EVENT__KIND_JOB_UPDATE,
		    mu_arena_printf(&u->c->arena, "job %u: its dependency follows the new job ids", was->id))
		    ->job_update = update;
		u->step[u->steps - 1].dependency = &update->spec->dependency;
	}
}

/* ---- the steps ---- */

static void add_step(struct plan *p, const struct group *g)
{
	struct undo *u = p->u;
	const Mu__JobRow *j = g->job;
	Mu__Request *r = UNDO_NEW(u, Mu__Request, MU__REQUEST__INIT);
	Mu__RestoreAsk *ask = UNDO_NEW(u, Mu__RestoreAsk, MU__RESTORE_ASK__INIT);
	uint32_t inexact = undo_depend_inexact(u, j);

	if (inexact)
		explain_hold(u, j, inexact);
	ask->has_job = ask->has_hold = 1;
	ask->job = j->id;
	ask->hold = inexact || (j->state == JOB_PENDING && !j->priority);
	ask->tasks = j->array_job ? (char *)undo_tasks_text(u, &g->tasks, j->array_throttle) : NULL;
	ask->dependency = undo_depend_open(u, j);
	r->ask_case = MU__REQUEST__ASK_RESTORE;
	r->restore = ask;
	undo_put(u, r,
		 mu_arena_printf(&u->c->arena,
				 "job %s of %s resubmitted with a new queue position and a new job id",
				 undo_job_label(u, j, &g->tasks), j->user ? j->user : "?"));
	u->step[u->steps - 1].dependency = &ask->dependency;
	u->step[u->steps - 1].restores = undo_job_family(j);
	u->step[u->steps - 1].tasks = ask->tasks;
}

static int read_present_jobs(struct undo *u, void ***ret, size_t *ret_count, struct mu_err *err)
{
	Mu__Query query = cli_query_for(MU__WHAT__WHAT_JOBS);

	cli_job_fields_add(&query, "user priority spec.dependency", &u->c->arena);
	return cli_query_all(u->c, &query, &mu__job_row__descriptor, ret, ret_count, err);
}

int undo_cancel(struct undo *u, struct mu_err *err)
{
	MU_CLEANUP(plan_done) struct plan p = {.u = u, .last_usec = u->time_usec};
	struct event_stream later = {
	    .cli = u->c, .from = u->pos, .to = u->to_pos, .event = take_later_event, .arg = &p};
	struct mu_map now = {0};
	void **before, **present;
	size_t count = 0, present_count = 0;
	uint64_t id = 0;

	if (!undo_is_cancellation(u->event)) {
		UNDO_CANNOT(u, "a signal cannot be undone");
		return 0;
	}
	add_targets(&p, u->event->job_signal);
	undo_select_signals(&later);
	int rc = event_stream_read(&later, false, err);
	if (!rc)
		rc = undo_rows_at(u, UNDO_BEFORE, MU__WHAT__WHAT_JOBS, &mu__job_row__descriptor, &before,
				  &count, err);
	if (!rc)
		rc = read_present_jobs(u, &present, &present_count, err);
	if (!rc)
		rc = find_restored(&p, err);
	if (rc)
		return rc;
	for (size_t i = 0; i < present_count; i++) {
		Mu__JobRow *j = present[i];

		mu_map_put_u64(&now, j->id, j);
	}
	for (size_t i = 0; i < count; i++) {
		const Mu__JobRow *was = before[i], *is = mu_map_get_u64(&now, was->id);

		/* A job that goes on was requeued since, or the canceller had no right to it. */
		bool goes_on = is && !mu_job_state_ended(is->state) && is->state != JOB_COMPLETING;
		if (!goes_on || (was->n_array_run && mu_map_get_u64(&p.parts, was->array_job)))
			add_job(&p, was);
	}
	for (size_t i = 0; i < count; i++)
		note_remaining_tasks(u, before[i]);
	/* In the order of submission, so that a job comes after those that it depends on. */
	for (struct group *g = mu_map_next_u64(&p.groups, 0, &id); g;
	     g = mu_map_next_u64(&p.groups, id + 1, &id))
		for (; g; g = g->next)
			add_step(&p, g);
	redirect_dependents(&p, before, count, &now);
	mu_map_clear(&now);
	if (p.further_pos)
		UNDO_CANNOT(u, "more jobs were cancelled right after this; --to @%" PRIu64 " includes them",
			    p.further_pos);
	return 0;
}
