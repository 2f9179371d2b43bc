/* See forward.h. All jobs are planned first. Then each is, after those that it waits for:
 *
 *   1. held in Slurm and marked as moving;
 *   2. read again, to be sure that it is pending, held and unchanged;
 *   3. submitted here under its own ID, which the cluster accepts only once;
 *   4. marked as moved, and given a distant start time in case somebody releases the copy.
 *
 * The hold is undone only if this cluster is known not to have the job. */
#include "cli/move/forward.h"

#include <string.h>

#include "cli/client/people.h"
#include "cli/move/copy.h"
#include "cli/move/depend.h"
#include "cli/move/submission.h"
#include "log/client/progress.h"

static const char CHANGED[] = "it has started, ended or changed during the import";

int move_guard_copy(struct move *m, struct queue_job *j, struct mu_err *err)
{
	/* Slurm would cancel a copy that cannot meet its deadline. */
	const char *start = *j->field[FIELD_DEADLINE] ? NULL : "StartTime=now+3650days";

	if (j->started) {
		move_report("Job %s: CONFLICT: it has moved, but its copy was released and has started in "
			    "Slurm; cancel one of them",
			    j->name);
		m->problems++;
		return 0;
	}
	if (j->stage == STAGE_MOVED && queue_is_locked(j))
		return 0;
	if (j->stage == STAGE_MOVED)
		move_report("Job %s: its copy in Slurm was released, and %s held again", j->name,
			    m->plan ? "would be" : "is");
	return queue_mark(m, j, STAGE_MOVED, start, err);
}

/* A refusal blocks J. An error means that the outcome is unknown. */
static int submit(const struct move *m, struct queue *q, struct queue_job *j, Mu__SubmitAsk *ask,
		  struct mu_err *err)
{
	struct mu_err why = {0};
	int code = move_submit(m, ask, &why, err);

	if (why.code == MU_ENODEUNAVAIL)
		queue_block(q, j, "the nodes that Muster has in service cannot hold it");
	else if (why.code)
		queue_block(q, j, mu_arena_printf(&q->arena, "Muster refuses it: %s", why.text));
	return code;
}

static int test_submission(const struct move *m, struct queue *q, struct queue_job *j, struct mu_err *err)
{
	for (size_t i = 0; i <= j->submission->n_component && !j->obstacle; i++) {
		Mu__SubmitAsk ask = *j->submission;
		Mu__JobSpec spec = *move_component(&ask, i);

		ask.has_test_only = ask.test_only = 1;
		ask.n_blob = ask.n_component = 0;
		ask.spec = &spec;
		spec.has_script_hash = spec.has_env_hash = 0;
		if (m->plan) /* The reservations are not there yet. */
			spec.reservation = NULL;
		if (submit(m, q, j, &ask, err))
			return err->code;
	}
	return 0;
}

static const char *evident_obstacle(const struct move *m, const struct queue_job *j)
{
	if (!queue_is_selected(m, j))
		return "it is not selected";
	if (!j->record || j->started || (j->other && !j->tasks))
		return "it has started in Slurm";
	if (move_copy_is_provisional(j))
		return "it is the copy of a job whose return was interrupted; complete that with --return";
	if (j->own_count)
		return "Muster has a record with its ID";
	if (j->stage > STAGE_MOVING)
		return "it is marked as moved, but this cluster has no record of it; cancel it, or clear its "
		       "AdminComment";
	if (!queue_number(j->field[FIELD_BATCH]))
		return "it is interactive";
	if (queue_hold_is_hidden(j))
		return "Slurm does not show who may release its hold; release it first";
	if (j->tasks && !queue_tasks_agree(j))
		return "its pending tasks differ in their holds, options or dependencies";
	return NULL;
}

static int plan_job(struct move *m, struct queue *q, struct queue_job *j, struct mu_err *err)
{
	MU_CLEANUP(queue_done) struct queue now = {0};
	struct mu_err why = {0};
	const char *of_table = mu_map_get_u64(&m->cron_jobs, j->id);

	if (of_table && !*of_table) {
		j->done = true;
		return 0;
	}
	if (of_table) {
		queue_block(q, j, of_table);
		return 0;
	}
	if (evident_obstacle(m, j)) {
		queue_block(q, j, evident_obstacle(m, j));
		return 0;
	}
	if (!move_submission_make(m, q, j, &why))
		return test_submission(m, q, j, err);
	queue_block(q, j, why.text);
	m->problems += why.code == MU_EIO;
	/* A failed command concerns only this job, unless Slurm is unreachable. */
	return why.code == MU_EIO ? queue_read(m, j->id, &now, err) : 0;
}

static bool is_unchanged(const struct queue_job *j, const struct queue_job *now)
{
	return now && queue_same_request(j, now) && now->hold == j->hold && now->stage == j->stage &&
	       (j->other || !now->other);
}

/* Steps 1 and 2. If J has changed, it is blocked. */
static int hold(const struct move *m, struct queue *q, struct queue_job *j, struct mu_err *err)
{
	MU_CLEANUP(queue_done) struct queue now = {0};
	struct mu_err why = {0};

	if (queue_read(m, j->id, &now, err))
		return err->code;
	if (!is_unchanged(j, now.first)) {
		queue_block(q, j, CHANGED);
		return 0;
	}
	int refused = queue_mark(m, j, STAGE_MOVING, NULL, &why);
	if (queue_read(m, j->id, &now, err))
		return err->code;
	if (!is_unchanged(j, now.first) || !queue_is_locked(now.first))
		queue_block(q, j, refused && now.first ? why.text : CHANGED);
	return 0;
}

static int leave(const struct move *m, struct queue *q, struct queue_job *j, struct mu_err *err)
{
	MU_CLEANUP(queue_done) struct queue now = {0};

	if (queue_is_selected(m, j))
		move_report("Job %s: stays in Slurm: %s", j->name, queue_obstacle(q, j));
	if (j->stage != STAGE_MOVING)
		return 0;
	if (queue_read(m, j->id, &now, err))
		return err->code;
	return now.first && now.first->stage == STAGE_MOVING && !queue_is_copy(now.first)
		   ? queue_unmark(m, now.first, err)
		   : 0;
}

static int move_job(struct move *m, struct queue *q, struct queue_job *j, struct mu_err *err)
{
	int code = m->plan ? 0 : hold(m, q, j, err);

	if (!code && !m->plan && !j->obstacle)
		code = submit(m, q, j, j->submission, err);
	if (code || j->obstacle)
		return code;
	j->done = true;
	move_report("Job %s: %s (%s, %.60s%s)", j->name, m->plan ? "would move" : "moved",
		    cli_user_name(&q->arena, j->submission->moved->uid), j->field[FIELD_NAME],
		    j->hold ? ", held" : "");
	return move_guard_copy(m, j, err);
}

static bool parents_have_moved(const struct queue *q, const struct queue_job *j)
{
	MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};

	for (size_t k = 0; k <= j->submission->n_component; k++) {
		const char *text = move_component(j->submission, k)->dependency;
		struct mu_depends list = {0};

		(void)mu_depends_parse(text ? text : "", &arena, &list, NULL);
		for (size_t i = 0; i < list.count; i++) {
			const struct queue_job *parent = queue_find(q, list.item[i].job);

			if (parent && !parent->done)
				return false;
			/* A singleton must not overtake a job that is put off to the next round. */
			for (const struct queue_job *p = q->first; !list.item[i].job && p != j; p = p->next)
				if (!p->done && strcmp(p->field[FIELD_NAME], j->field[FIELD_NAME]) == 0 &&
				    strcmp(p->field[FIELD_UID], j->field[FIELD_UID]) == 0)
					return false;
		}
	}
	return true;
}

static int plan(struct move *m, struct queue *q, unsigned *ret_copies, struct mu_err *err)
{
	int code = queue_read(m, 0, q, err);

	for (struct queue_job *j = q->first; j && !code; j = j->next) {
		j->done = queue_is_copy(j);
		*ret_copies += j->done;
		if (j->stage == STAGE_RETURNING)
			code =
			    mu_fail(err, MU_EINVAL,
				    "the return of job %u was interrupted; complete it with --return", j->id);
		else if (j->done)
			code = move_guard_copy(m, j, err);
	}
	progress_begin("Reading Slurm's jobs");
	for (struct queue_job *j = q->first; j && !code; j = j->next)
		code = j->done ? 0 : plan_job(m, q, j, err);
	progress_end();
	return code ? code : move_depend_plan(m, q, err);
}

int move_forward(struct move *m, struct mu_err *err)
{
	MU_CLEANUP(queue_done) struct queue q = {0};
	unsigned copies = 0, moved = 0, left = 0, running = 0;

	if (plan(m, &q, &copies, err))
		return err->code;
	/* One round is enough, unless a job waits for one with a higher ID. */
	for (unsigned before = 1; before != moved;) {
		before = moved;
		for (struct queue_job *j = q.first; j; j = j->next) {
			if (j->done || queue_obstacle(&q, j) || !parents_have_moved(&q, j))
				continue;
			if (move_job(m, &q, j, err))
				return mu_wrap(err,
					       "stopped at job %u, which may be held in Slurm until you "
					       "repeat the command",
					       j->id);
			moved += j->done;
		}
	}
	for (struct queue_job *j = q.first; j; j = j->next) {
		running += j->other != NULL;
		if (j->done || !j->record)
			continue;
		if (!queue_obstacle(&q, j))
			queue_block(&q, j, "its dependencies form a cycle");
		if (leave(m, &q, j, err))
			return err->code;
		left++;
	}
	move_report("Queue:    %u %s, %u moved before; in Slurm %u pending and %u started", moved,
		    m->plan ? "would move" : "moved", copies, left, running);
	return 0;
}
