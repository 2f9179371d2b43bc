/* See back.h.
 *
 * This cluster is closed, so no job starts in it. Owners may still cancel jobs on either side.
 *
 *   1. A moved job whose copy has been cancelled is cancelled here. Any other job without a copy gets one.
 *   2. Each copy gets the job's present hold and dependency, and is marked as returning. The job gets the copy's ID.
 *   3. Each job is cancelled here, and only then is its copy released.
 *   4. The copies of jobs that have ended are cancelled. Those of jobs that stay are kept for a later return. */
#include "cli/move/back.h"

#include <errno.h>
#include <string.h>
#include <sys/stat.h>
#include <time.h>

#include "cli/client/ask.h"
#include "cli/client/people.h"
#include "cli/client/query.h"
#include "cli/move/copy.h"
#include "cli/move/crontabs.h"
#include "cli/move/depend.h"
#include "cli/move/saved.h"
#include "proto/base/compare.h"
#include "proto/schema/pb.h"
#include "proto/value/array.h"
#include "proto/value/returned.h"
#include "proto/value/states.h"

/* Tasks that have ended do not keep the rest of their array from returning. */
static void set_aside_ended(struct queue_job *j)
{
	size_t kept = 0;

	for (size_t i = 0; i < j->own_count; i++) {
		Mu__JobRow *row = j->own[i];

		if (row->array_job && mu_job_state_ended(row->state) && !mu_job_returned_as(row))
			continue;
		j->own[i] = j->own[kept];
		j->own[kept++] = row;
	}
	j->ended_count = kept ? j->own_count - kept : 0;
	j->own_count -= j->ended_count;
}

/* Cancels in Slurm the tasks of ROW. */
static int cancel_there(const struct move *m, struct queue *q, const struct queue_job *j,
			const Mu__JobRow *row, struct mu_err *err)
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
	const char *name = queue_tasks_name(j->id, (char *)list.data, &q->arena);

	/* This fails for tasks that an interrupted return has cancelled. */
	if (row->attempt)
		(void)queue_note_end(m, j, name, row, err);
	return slurm_change(m, WORDS("scancel", "--quiet", name), err);
}

static enum move_hold hold_of(const Mu__JobRow *row)
{
	if (row->priority)
		return HOLD_NONE;
	return row->held_by_admin ? HOLD_ADMIN : HOLD_USER;
}

/* Whether the tasks of A and B are alike. Starting, requeueing or updating a task gives it a record of its own. */
static bool tasks_agree(const Mu__JobRow *a, const Mu__JobRow *b)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf x = {0};
	MU_CLEANUP(mu_buf_free) struct mu_buf y = {0};

	mu_pb_pack(&a->spec->base, &x);
	mu_pb_pack(&b->spec->base, &y);
	return hold_of(a) == hold_of(b) && x.len == y.len && memcmp(x.data, y.data, x.len) == 0;
}

/* A job that Slurm does not have has no fields. */
static const char *obstacle_of(const struct queue_job *j)
{
	if (j->field ? !queue_is_copy(j) : !j->own_count)
		return "Slurm has another job with its ID";
	const Mu__JobRow *first = j->own[0];

	for (size_t i = 0; i < j->own_count; i++) {
		const Mu__JobRow *row = j->own[i];

		if (mu_job_returned_as(row))
			continue;
		if (row->state != JOB_PENDING || j->started)
			return "it has started";
		if (row->array_job && j->stage != STAGE_RETURNING && !tasks_agree(first, row))
			return "its tasks differ in their holds, options or dependencies";
	}
	return j->field ? NULL : move_copy_obstacle(first->spec);
}

static int open_dependency(const Mu__JobRow *row, struct mu_arena *arena, struct mu_depends *ret,
			   struct mu_err *err)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf shown = {0};

	if (row->state == JOB_PENDING && row->spec->dependency)
		mu_depends_show(row->spec->dependency, row->depend_state, NULL, 0, arena, &shown);
	return move_depend_parse(shown.len ? (char *)shown.data : "", arena, ret, err);
}

/* The job of ROW, which is added to Q if Slurm does not have it. */
static struct queue_job *job_of(struct queue *q, const Mu__JobRow *row)
{
	uint32_t id = row->id;

	if (row->array_job)
		id = row->array_job;
	else if (row->het_job)
		id = row->het_job;
	struct queue_job *j = queue_find(q, id);

	if (!j) {
		j = mu_arena_dup(&q->arena, &(struct queue_job){.own_id = id, .next = q->first}, sizeof *j);
		mu_map_put_u64(&q->by_id, id, j);
		q->first = j;
	}
	mu_map_put_u64(&q->by_id, row->id, j);
	return j;
}

/* Slurm would take the tasks that have run here for cancelled ones, and so would the jobs that wait for them. */
static void keep_awaited_array(struct queue *q, struct queue_job *parent, const struct mu_depend *item)
{
	for (size_t i = 0; parent && item->kind != MU_DEPEND_AFTERANY && i < parent->ended_count; i++)
		if (parent->own[parent->own_count + i]->attempt)
			queue_block(q, parent,
				    "a job waits for its result, and some of its tasks have run in Muster");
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

		keep_awaited_array(q, parent, item);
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
	Mu__JobRow **rows;
	size_t all, count = 0;

	if (queue_read(m, 0, q, err) ||
	    cli_query_rows(m->cli, MU__WHAT__WHAT_JOBS, &mu__job_row__descriptor, (void ***)&rows, &all, err))
		return err->code;
	for (size_t i = 0; i < all; i++)
		if (!mu_job_state_ended(rows[i]->state))
			rows[count++] = rows[i];
	for (size_t i = count; i-- > 0;)
		(void)job_of(q, rows[i]);
	for (struct queue_job *j = q->first; j; j = j->next) {
		if (!j->field && queue_read_own(m, q, j, err))
			return err->code;
		set_aside_ended(j);
		if (obstacle_of(j))
			queue_block(q, j, obstacle_of(j));
		if (!j->field && mu_map_get_u64(&m->refusals, j->own_id))
			queue_block(q, j, mu_map_get_u64(&m->refusals, j->own_id));
	}
	for (const struct queue_job *j = q->first; j; j = j->next) {
		struct mu_depends list = {0};

		if (j->field && !j->stage)
			(void)move_depend_parse(j->field[FIELD_DEPENDENCY], &q->arena, &list, NULL);
		for (size_t i = 0; i < list.count; i++)
			keep_awaited_array(q, queue_find(q, list.item[i].job), &list.item[i]);
	}
	for (size_t i = 0; i < count; i++)
		link_row(q, rows[i], rows, count);
	*ret_rows = rows;
	*ret_count = count;
	return 0;
}

static int ask_cancel(const struct move *m, struct queue_job *j, struct mu_err *err)
{
	Mu__Request request = MU__REQUEST__INIT;
	Mu__KillAsk ask = MU__KILL_ASK__INIT;
	Mu__JobSignal signal = MU__JOB_SIGNAL__INIT;
	Mu__Reply *reply;

	signal.job = &j->own_id;
	signal.n_job = 1;
	ask.signal = &signal;
	request.ask_case = MU__REQUEST__ASK_KILL;
	request.kill = &ask;
	return m->plan ? 0 : cli_ask(m->cli, &request, &reply, err);
}

/* J has come from Slurm, whose queue lacks its copy. An array's last pending tasks have the array's own ID. */
static int follow_lost_copy(struct move *m, struct queue *q, struct queue_job *j, struct mu_err *err)
{
	const char *id = mu_arena_printf(&q->arena, "%u", j->own_id), *why = NULL;
	char *rest;

	if (slurm_run(m, WORDS("sacct", "--jobs", id, "-XnP", "--format=JobIDRaw,State"), &q->arena, &rest,
		      err))
		return err->code;
	for (char *line; (line = strsep(&rest, "\n"));) {
		if (strcmp(strsep(&line, "|"), id) != 0 || !line)
			continue;
		if (mu_starts_with(line, "CANCELLED by ")) {
			move_report("Job %s: %s, because its copy was cancelled in Slurm", id,
				    m->plan ? "would be cancelled" : "cancelled");
			mu_map_put_u64(&m->refusals, j->own_id, "");
			return ask_cancel(m, j, err);
		}
		if (strcmp(line, "PENDING") == 0)
			why = "Slurm's database does not show yet how its copy has ended; repeat the "
			      "command, or "
			      "see sacctmgr show runawayjobs";
	}
	if (why) {
		mu_map_put_u64(&m->refusals, j->own_id, (void *)why);
		m->problems++;
	}
	return 0;
}

static int follow_lost_copies(struct move *m, struct queue *q, struct mu_err *err)
{
	for (struct queue_job *j = q->first; j; j = j->next)
		if (!j->field && j->own_count && j->own[0]->spec->from_slurm &&
		    follow_lost_copy(m, q, j, err))
			return err->code;
	return 0;
}

static int mark_returning(const struct move *m, struct queue *q, struct queue_job *j, struct mu_err *err)
{
	struct mu_depends list;

	j->hold = hold_of(j->own[0]);
	if (open_dependency(j->own[0], &q->arena, &list, err))
		return err->code;
	for (size_t i = 0; i < list.count; i++) {
		const struct queue_job *parent = queue_find(q, list.item[i].job);

		if (parent)
			list.item[i].job = parent->id;
	}
	return queue_mark(m, j, STAGE_RETURNING,
			  mu_arena_printf(&q->arena, "Dependency=%s", move_depend_print(&list, &q->arena)),
			  err);
}

static int prepare(const struct move *m, struct queue *q, struct queue_job *j, struct mu_err *err)
{
	if (j->stage != STAGE_RETURNING && mark_returning(m, q, j, err))
		return err->code;
	if (mu_job_returned_as(j->own[0]))
		return 0;
	return own_scontrol(m,
			    WORDS("update", mu_arena_printf(&q->arena, "JobId=%u", j->own_id),
				  mu_arena_printf(&q->arena, "AdminComment=" MU_RETURNED_NOTE "%u", j->id),
				  "MailType=NONE"),
			    err);
}

static int cancel_here(const struct move *m, struct queue *q, struct queue_job *j, struct mu_err *err)
{
	if (ask_cancel(m, j, err) || queue_read_own(m, q, j, err))
		return err->code;
	set_aside_ended(j);
	for (size_t i = 0; i < j->own_count; i++)
		if (!mu_job_returned_as(j->own[i]))
			return mu_fail(err, MU_EINVAL, "job %u has changed during its return", j->own_id);
	return 0;
}

/* Takes the tasks that have ended here out of the copy J. More can end until J is cancelled here. */
static int drop_ended(const struct move *m, struct queue *q, struct queue_job *j, struct mu_err *err)
{
	MU_CLEANUP(queue_done) struct queue now = {0};

	if (!j->ended_count)
		return 0;
	for (size_t i = 0; i < j->ended_count; i++)
		if (cancel_there(m, q, j, j->own[j->own_count + i], err))
			return err->code;
	if (queue_read(m, j->id, &now, err))
		return err->code;
	if (now.first)
		j->name = mu_arena_strdup(&q->arena, now.first->name);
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
	if (cancel_here(m, q, j, err) || drop_ended(m, q, j, err) ||
	    (!j->started && queue_mark(m, j, STAGE_RETURNING, start, err)))
		return err->code;
	return queue_unmark(m, j, err);
}

/* Nothing tells whether the owner has cancelled the job of the copy J. Its output tells that it has probably run. */
static int return_held(const struct move *m, struct queue *q, struct queue_job *j, struct mu_err *err)
{
	const char *verdict = "no sign of a run, but it may have run or been cancelled";
	const char *user = cli_user_name(&q->arena, queue_number(j->field[FIELD_UID]));
	struct stat output;
	char *shown;

	if (slurm_run(m, WORDS("scontrol", "show", "job", j->field[FIELD_ID]), &q->arena, &shown, err))
		return err->code;
	const char *key = strstr(shown, "\n   StdOut="), *value = key ? strchr(key, '=') + 1 : "";
	const char *path = mu_arena_printf(&q->arena, "%.*s", (int)strcspn(value, "\n"), value);
	int failure = stat(path, &output) ? errno : 0;

	if (j->tasks)
		verdict = "any of its tasks may have run or been cancelled";
	else if (failure == EACCES)
		verdict =
		    mu_arena_printf(&q->arena, "it may have run or been cancelled; root cannot see %s", path);
	else if (!failure && S_ISREG(output.st_mode) &&
		 output.st_mtime >= queue_number(j->field[FIELD_SUBMIT]))
		verdict = mu_arena_printf(&q->arena, "it has probably run, see %s", path);
	if (j->hold == HOLD_NONE)
		j->hold = HOLD_USER;
	j->admin_comment = mu_arena_printf(&q->arena, "May have run in Muster;%s", j->admin_comment);
	if (queue_unmark(m, j, err))
		return err->code;
	move_report("Job %s: %s held (%s): %s", j->name, m->plan ? "would return" : "returned", user,
		    verdict);
	return 0;
}

static void report_conflict(struct move *m, const struct queue_job *j)
{
	move_report("Job %s: CONFLICT: it has moved, but its copy was released and has started in Slurm; "
		    "cancel one of them",
		    j->name);
	m->problems++;
}

static bool is_spare_copy(const struct queue_job *j)
{
	if (!j || !j->field || !queue_is_copy(j) || j->done || j->started)
		return false;
	for (size_t i = 0; i < j->own_count; i++)
		if (!mu_job_state_ended(j->own[i]->state))
			return false;
	return true;
}

/* Slurm would take the cancellation of a copy for the result of its job. A copy gets its dependency when it returns. */
static int hold_if_misled(struct move *m, struct queue *q, const struct queue_job *j, struct mu_err *err)
{
	struct mu_depends list = {0};

	if (j->record && !j->done)
		(void)move_depend_parse(j->field[FIELD_DEPENDENCY], &q->arena, &list, NULL);
	for (size_t i = 0; i < list.count; i++) {
		const char *name = mu_arena_printf(&q->arena, "JobId=%s", j->name);

		if (!is_spare_copy(queue_find(q, list.item[i].job)))
			continue;
		if (j->stage)
			return slurm_change(m, WORDS("scontrol", "update", name, "Dependency="), err);
		move_report(
		    "Job %s: %s in Slurm, which lacks the result of job %u; its owner must check that in "
		    "Muster, and release or cancel it",
		    j->name, m->plan ? "would be held" : "held", list.item[i].job);
		m->problems++;
		if (j->hold == HOLD_NONE && slurm_change(m, WORDS("scontrol", "uhold", j->name), err))
			return err->code;
		return slurm_change(m, WORDS("scontrol", "update", name, "Dependency="), err);
	}
	return 0;
}

/* All are noted first, so that no copy sends mail, or is cancelled by Slurm for the sake of another. */
static int cancel_spare_copies(struct move *m, struct queue *q, struct mu_err *err)
{
	unsigned count = 0;

	for (const struct queue_job *j = q->first; j; j = j->next)
		if (is_spare_copy(j) ? queue_note_end(m, j, j->name, j->own[0], err)
				     : hold_if_misled(m, q, j, err))
			return err->code;
	for (const struct queue_job *j = q->first; j; j = j->next) {
		if (is_spare_copy(j) && slurm_change(m, WORDS("scancel", j->name), err))
			return err->code;
		count += is_spare_copy(j);
	}
	if (count)
		move_report("Copies:   %u %s cancelled in Slurm, because their jobs have ended in Muster",
			    count, m->plan ? "would be" : "are");
	return 0;
}

/* All jobs are prepared first, because the cancellation of one may end those that wait for it. */
static int return_jobs(struct move *m, struct queue *q, unsigned *ret_count, struct mu_err *err)
{
	for (struct queue_job *j = q->first; j; j = j->next) {
		bool is_half_returned =
		    j->stage == STAGE_RETURNING && !j->obstacle && mu_job_returned_as(j->own[0]);

		if (!j->field && !m->plan)
			queue_block(q, j, "it is new");
		j->done = is_half_returned;
	}
	for (struct queue_job *j = q->first; j; j = j->next) {
		j->done = j->done || !queue_obstacle(q, j);
		if (j->done && !m->plan && prepare(m, q, j, err))
			return err->code;
	}
	for (struct queue_job *j = q->first; j; j = j->next) {
		int code = 0;

		if (j->done && m->plan) {
			move_report("Job %u: would return", j->own_id);
		} else if (j->done) {
			if (hand_back(m, q, j, err))
				return err->code;
			move_report("Job %u: returned as %s", j->own_id, j->name);
		} else if (j->stage && j->started) {
			report_conflict(m, j);
		} else if (j->stage && !j->own_count) { /* Its record was purged, or lost with a restore. */
			code = return_held(m, q, j, err);
		}
		if (code)
			return code;
		*ret_count += j->done;
	}
	return cancel_spare_copies(m, q, err);
}

int move_back(struct move *m, struct mu_err *err)
{
	MU_CLEANUP(queue_done) struct queue q = {0};
	Mu__JobRow **rows = NULL;
	size_t count = 0;
	unsigned returned = 0, left = 0;

	if ((!m->plan && move_saved_discard(err)) || return_crontabs(m, err) ||
	    plan(m, &q, &rows, &count, err) || follow_lost_copies(m, &q, err))
		return err->code;
	if (m->refusals.count && plan(m, &q, &rows, &count, err))
		return err->code;
	if (!m->plan && (move_copies_make(m, &q, err) || plan(m, &q, &rows, &count, err)))
		return mu_wrap(err, "repeat the command");
	if (return_jobs(m, &q, &returned, err))
		return mu_wrap(err, "jobs may be held until you repeat the command");
	for (size_t i = 0; i < count; i++) {
		struct queue_job *j = job_of(&q, rows[i]);
		const char *of_table = mu_map_get_u64(&m->cron_jobs, j->own_id);
		const char *refusal = mu_map_get_u64(&m->refusals, j->own_id);

		if (j->done || (of_table && !*of_table) || (refusal && !*refusal))
			continue;
		move_report("Job %u: stays in Muster: %s", j->own_id,
			    of_table ? of_table : queue_obstacle(&q, j));
		j->done = true;
		left++;
	}
	move_report("Queue:    %u %s; %u unfinished in Muster", returned,
		    m->plan ? "would return" : "returned", left);
	return 0;
}

int move_back_without_muster(struct move *m, struct mu_err *err)
{
	MU_CLEANUP(queue_done) struct queue q = {0};
	unsigned count = 0;

	if (!m->plan && move_saved_discard(err))
		return err->code;
	restore_crontabs(m);
	if (queue_read(m, 0, &q, err))
		return err->code;
	for (struct queue_job *j = q.first; j; j = j->next) {
		if (!j->stage || j->started)
			continue;
		if (return_held(m, &q, j, err))
			return mu_wrap(err, "stopped at job %u; repeat the command", j->id);
		count++;
	}
	move_report("Queue:    %u %s held; their owners must check each, and release or cancel it", count,
		    m->plan ? "would return" : "returned");
	move_report("          jobs that were submitted to Muster are not among them; start none of its "
		    "agents again");
	move_report(
	    "Accounts: Slurm's are as it last had them, so changes in Muster are lost, also removed users "
	    "and rights; repeat those, which a backup of Muster shows");
	return 0;
}
