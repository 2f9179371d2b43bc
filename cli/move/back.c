/* See back.h.
 *
 * The first pass gives each copy the job's present hold and dependency, marks it as returning, and holds the job here.
 * The second plans again, since jobs may have started meanwhile. It cancels the job here, and only then releases the
 * copy. All are held before any is cancelled, because that satisfies afterany. */
#include "cli/move/back.h"

#include <string.h>
#include <time.h>

#include "cli/client/ask.h"
#include "cli/client/people.h"
#include "cli/move/depend.h"
#include "cli/move/forward.h"
#include "proto/value/array.h"
#include "proto/value/states.h"

/* Marks this cluster's record, to tell a returned job from one that somebody has cancelled. */
#define RETURNED "Returned to Slurm"

static bool is_returned(const Mu__JobRow *row)
{
	const char *note = row->spec->admin_comment;

	return row->state == JOB_CANCELLED && !row->cancelled_by && note && strcmp(note, RETURNED) == 0;
}

/* Tasks that were cancelled before they started do not keep the rest of their array from returning. */
static void set_aside_cancelled(struct queue_job *j)
{
	size_t kept = 0;

	for (size_t i = 0; j->tasks && i < j->own_count; i++) {
		Mu__JobRow *row = j->own[i];

		if (row->state == JOB_CANCELLED && !row->attempt && !is_returned(row))
			continue;
		j->own[i] = j->own[kept];
		j->own[kept++] = row;
	}
	j->cancelled_count = kept ? j->own_count - kept : 0;
	j->own_count -= j->cancelled_count;
}

static int read_own(const struct move *m, struct queue *q, struct queue_job *j, struct mu_err *err)
{
	int code = queue_read_own(m, q, j, err);

	set_aside_cancelled(j);
	return code;
}

/* Cancels in Slurm the tasks of ROW. */
static int cancel_there(const struct move *m, struct queue *q, const Mu__JobRow *row, struct mu_err *err)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf list = {0};
	MU_CLEANUP(mu_tasks_free) struct mu_tasks tasks = {0};
	MU_CLEANUP(mu_runs_free) struct mu_runs runs = {0};

	if (!row->n_array_run)
		mu_buf_printf(&list, "%u", row->array_task);
	else if (row->spec->array && !mu_tasks_parse(row->spec->array, UINT32_MAX, &tasks, NULL) &&
		 mu_runs_unpack(row->array_run, row->n_array_run, tasks.total, &runs))
		mu_runs_print(&runs, &tasks, 0, &list);
	else
		return mu_fail(err, MU_EPROTO, "cannot read the cancelled tasks of job %u", row->array_job);
	return slurm_change(
	    m, WORDS("scancel", "--quiet", queue_tasks_name(row->array_job, (char *)list.data, &q->arena)),
	    err);
}

static enum move_hold hold_of(const Mu__JobRow *row)
{
	if (row->priority)
		return HOLD_NONE;
	return row->held_by_admin ? HOLD_ADMIN : HOLD_USER;
}

static const char *obstacle_of(const struct queue_job *j)
{
	if (!queue_is_copy(j))
		return "Slurm has no copy of it";
	for (size_t i = 0; i < j->own_count; i++) {
		const Mu__JobRow *row = j->own[i];

		if (is_returned(row))
			continue;
		if (row->attempt || row->state != JOB_PENDING || j->started)
			return "it has started";
		if (i && j->tasks)
			return "its tasks differ in their holds, options or dependencies";
	}
	return NULL;
}

static int open_dependency(const Mu__JobRow *row, struct mu_arena *arena, struct mu_depends *ret,
			   struct mu_err *err)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf shown = {0};

	if (row->state == JOB_PENDING && row->spec->dependency)
		mu_depends_show(row->spec->dependency, row->depend_state, arena, &shown);
	return move_depend_parse(shown.len ? (char *)shown.data : "", arena, ret, err);
}

/* The job of ROW, which is added to Q if Slurm does not have it. */
static struct queue_job *job_of(struct queue *q, const Mu__JobRow *row)
{
	uint32_t family = row->array_job ? row->array_job : row->het_job, id = family ? family : row->id;
	struct queue_job *j = queue_find(q, id);

	if (!j) {
		j = mu_arena_dup(&q->arena, &(struct queue_job){.id = id}, sizeof *j);
		mu_map_put_u64(&q->by_id, id, j);
		queue_block(q, j, obstacle_of(j));
	}
	mu_map_put_u64(&q->by_id, row->id, j);
	return j;
}

static void link_row(struct queue *q, const Mu__JobRow *row, Mu__JobRow *const *rows, size_t count)
{
	struct queue_job *j = job_of(q, row);
	struct mu_depends list;
	struct mu_err why = {0};

	/* That of a returning job fails when the job that it waits for has returned. */
	if (open_dependency(row, &q->arena, &list, &why) && j->stage != STAGE_RETURNING)
		queue_block(q, j, why.text);
	for (const struct mu_depend *item = list.item; list.count--; item++) {
		struct queue_job *parent = queue_find(q, item->job);

		if (parent)
			queue_link(j, parent);
		else if (item->job)
			queue_block(q, j, "it waits for a job that Slurm does not have");
		for (size_t i = 0; !item->job && row->spec->name && i < count; i++)
			if (rows[i]->uid == row->uid && rows[i]->spec->name &&
			    strcmp(rows[i]->spec->name, row->spec->name) == 0)
				queue_link(j, job_of(q, rows[i]));
	}
}

/* Reads both queues. *RET_ROWS are this cluster's unfinished jobs. */
static int plan(const struct move *m, struct queue *q, Mu__JobRow ***ret_rows, size_t *ret_count,
		struct mu_err *err)
{
	Mu__Query query = MU__QUERY__INIT;
	Mu__JobRow **rows;
	size_t all, count = 0;

	query.has_what = 1;
	query.what = MU__WHAT__WHAT_JOBS;
	if (queue_read(m, 0, q, err) ||
	    cli_query_all(m->cli, &query, &mu__job_row__descriptor, (void ***)&rows, &all, err))
		return err->code;
	for (struct queue_job *j = q->first; j; j = j->next) {
		set_aside_cancelled(j);
		if (obstacle_of(j))
			queue_block(q, j, obstacle_of(j));
	}
	for (size_t i = 0; i < all; i++)
		if (!mu_job_state_ended(rows[i]->state)) {
			(void)job_of(q, rows[i]);
			rows[count++] = rows[i];
		}
	for (size_t i = 0; i < count; i++)
		link_row(q, rows[i], rows, count);
	*ret_rows = rows;
	*ret_count = count;
	return 0;
}

static int prepare(const struct move *m, struct queue *q, struct queue_job *j, struct mu_err *err)
{
	const char *id = mu_arena_printf(&q->arena, "%u", j->id);
	struct mu_depends list;

	if (j->stage != STAGE_RETURNING) {
		j->hold = hold_of(j->own[0]);
		if (open_dependency(j->own[0], &q->arena, &list, err) ||
		    queue_mark(
			m, j, STAGE_RETURNING,
			mu_arena_printf(&q->arena, "Dependency=%s", move_depend_print(&list, &q->arena)),
			err))
			return err->code;
	}
	for (size_t i = 0; i < j->cancelled_count; i++)
		if (cancel_there(m, q, j->own[j->own_count + i], err))
			return err->code;
	/* If it has just started or ended, the second pass finds that. */
	if (j->own[0]->state == JOB_PENDING && own_scontrol(m, WORDS("hold", id), err)) {
		struct mu_err why = *err;

		if (read_own(m, q, j, err))
			return err->code;
		*err = why;
		return obstacle_of(j) ? 0 : err->code;
	}
	return 0;
}

static int cancel_here(const struct move *m, struct queue *q, struct queue_job *j, struct mu_err *err)
{
	Mu__Request request = MU__REQUEST__INIT;
	Mu__KillAsk ask = MU__KILL_ASK__INIT;
	Mu__JobSignal signal = MU__JOB_SIGNAL__INIT;
	Mu__Reply *reply;

	signal.job = &j->id;
	signal.n_job = 1;
	ask.signal = &signal;
	request.ask_case = MU__REQUEST__ASK_KILL;
	request.kill = &ask;
	if (cli_ask(m->cli, &request, &reply, err) || read_own(m, q, j, err))
		return err->code;
	for (size_t i = 0; i < j->own_count; i++)
		if (!is_returned(j->own[i]) || j->own[i]->attempt)
			return mu_fail(err, MU_EINVAL,
				       "job %u has changed during its return; repeat the command", j->id);
	return 0;
}

static int hand_back(const struct move *m, struct queue *q, struct queue_job *j, struct mu_err *err)
{
	/* StartTime=now changes only the eligible time. */
	time_t begin = j->own[0]->eligible_usec / MOVE_USEC;
	char start[64] = "StartTime=now";
	struct tm date;

	if (begin * MOVE_USEC > cli_now_usec() && gmtime_r(&begin, &date))
		(void)strftime(start, sizeof start, "StartTime=%Y-%m-%dT%H:%M:%S", &date);
	if (cancel_here(m, q, j, err) || (!j->started && queue_mark(m, j, STAGE_RETURNING, start, err)))
		return err->code;
	return queue_unmark(m, j, err);
}

/* Undoes what an earlier pass or an interrupted import has begun with J, which does not return. */
static int keep(struct move *m, struct queue *q, struct queue_job *j, struct mu_err *err)
{
	const char *id = mu_arena_printf(&q->arena, "%u", j->id);
	bool unfinished = false;

	if (!queue_is_copy(j))
		return j->stage == STAGE_MOVING ? queue_unmark(m, j, err) : 0;
	for (size_t i = 0; i < j->own_count; i++)
		unfinished = unfinished || !mu_job_state_ended(j->own[i]->state);
	if (j->stage == STAGE_RETURNING && unfinished && j->hold != HOLD_ADMIN &&
	    own_scontrol(m, WORDS(j->hold ? "uhold" : "release", id), err))
		return err->code;
	return move_guard_copy(m, j, err);
}

static int second_pass(struct move *m, struct queue *q, unsigned *ret_count, struct mu_err *err)
{
	static const char note[] = "AdminComment=" RETURNED;

	for (struct queue_job *j = q->first; j && !m->plan; j = j->next)
		if (j->stage != STAGE_RETURNING && !queue_obstacle(q, j))
			queue_block(q, j, "it has changed during the return");
	for (struct queue_job *j = q->first; j; j = j->next) {
		bool cancelled = j->stage == STAGE_RETURNING && !j->obstacle && is_returned(j->own[0]);

		j->done = cancelled || !queue_obstacle(q, j);
		if (j->done && !cancelled &&
		    own_scontrol(
			m,
			WORDS("update", mu_arena_printf(&q->arena, "JobId=%u", j->id), note, "MailType=NONE"),
			err))
			return err->code;
	}
	for (struct queue_job *j = q->first; j; j = j->next) {
		if (j->done ? !m->plan && hand_back(m, q, j, err) : keep(m, q, j, err))
			return err->code;
		if (j->done)
			move_report("Job %s: %s", j->name, m->plan ? "would return" : "returned");
		*ret_count += j->done;
	}
	return 0;
}

int move_back(struct move *m, struct mu_err *err)
{
	MU_CLEANUP(queue_done) struct queue q = {0};
	Mu__JobRow **rows = NULL;
	size_t count = 0;
	unsigned returned = 0, left = 0;

	if (plan(m, &q, &rows, &count, err))
		return err->code;
	for (struct queue_job *j = q.first; j; j = j->next)
		if (!queue_obstacle(&q, j) && prepare(m, &q, j, err))
			return mu_wrap(err, "jobs may be held until you repeat the command");
	if (plan(m, &q, &rows, &count, err) || second_pass(m, &q, &returned, err))
		return mu_wrap(err, "jobs may be held until you repeat the command");
	for (size_t i = 0; i < count; i++) {
		struct queue_job *j = job_of(&q, rows[i]);
		const char *of_table = mu_map_get_u64(&m->cron_jobs, j->id);

		if (j->done || (of_table && !*of_table))
			continue;
		move_report("Job %u: stays in Muster: %s", j->id,
			    of_table ? of_table : queue_obstacle(&q, j));
		j->done = true;
		left++;
	}
	move_report("Queue:    %u %s; %u unfinished in Muster", returned,
		    m->plan ? "would return" : "returned", left);
	return 0;
}
