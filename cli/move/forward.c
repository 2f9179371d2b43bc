/* See forward.h.
 *
 * An owner can cancel a job in any Slurm that answers, and would be told that this has worked. So no job reaches this
 * cluster while Slurm's controller runs:
 *
 *   1. All jobs are planned, and one that cannot move stops the rest.
 *   2. Each is held and marked in Slurm. That copy is its way back, and cannot start if Slurm is started again.
 *   3. The queue is read again, to be sure that it is held and unchanged.
 *   4. The submissions are saved, and the controller is stopped. saved.h has the rest. */
#include "cli/move/forward.h"

#include <string.h>
#include <unistd.h>

#include "cli/move/copy.h"
#include "cli/move/crontabs.h"
#include "cli/move/depend.h"
#include "cli/move/queue_table.h"
#include "cli/move/saved.h"
#include "cli/move/submission.h"
#include "log/client/progress.h"

enum { STOP_WAIT_SEC = 120 };

/* ---- planning ---- */

/* A job whose nodes are out of service can wait for them here as well. */
static int test_submission(const struct move *m, struct queue *q, struct queue_job *j, struct mu_err *err)
{
	for (size_t i = 0; i <= j->submission->n_component && !j->obstacle; i++) {
		Mu__SubmitAsk ask = *j->submission;
		Mu__JobSpec spec = *move_component(&ask, i);
		struct mu_err why = {0};

		ask.has_test_only = ask.test_only = 1;
		ask.n_blob = ask.n_component = 0;
		ask.spec = &spec;
		spec.has_script_hash = spec.has_env_hash = 0;
		if (m->plan) /* The reservations are not there yet. */
			spec.reservation = NULL;
		if (move_submit(m, &ask, &why, err))
			return err->code;
		if (why.code && why.code != MU_ENODEUNAVAIL)
			queue_block(q, j, mu_arena_printf(&q->arena, "Muster refuses it: %s", why.text));
	}
	return 0;
}

static const char *evident_obstacle(const struct queue_job *j)
{
	if (j->stage == STAGE_RETURNING || move_copy_is_provisional(j))
		return "its return was interrupted; complete that with --return";
	if (j->started || (j->other && !j->tasks))
		return "it has started in Slurm";
	if (queue_is_copy(j))
		return NULL;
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

	if (!j->record || mu_map_get_u64(&m->cron_jobs, j->id))
		return 0;
	if (evident_obstacle(j))
		queue_block(q, j, evident_obstacle(j));
	if (j->obstacle || queue_is_copy(j))
		return 0;
	if (!move_submission_make(m, q, j, &why))
		return test_submission(m, q, j, err);
	queue_block(q, j, why.text);
	/* A failed command concerns only this job, unless Slurm is unreachable. */
	return why.code == MU_EIO ? queue_read(m, j->id, &now, err) : 0;
}

static bool parents_are_listed(const struct queue *q, const struct queue_job *j)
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

/* Adds each submission to LIST after those that it waits for. One round is enough, unless a job waits for a later one. */
static void list_submissions(struct queue *q, struct mu_buf *list)
{
	for (struct queue_job *j = q->first; j; j = j->next)
		j->done = !j->submission;
	for (size_t before = SIZE_MAX; before != list->len;) {
		before = list->len;
		for (struct queue_job *j = q->first; j; j = j->next) {
			if (j->done || !parents_are_listed(q, j))
				continue;
			move_saved_add(list, j->submission);
			j->done = true;
		}
	}
	for (struct queue_job *j = q->first; j; j = j->next)
		if (!j->done)
			queue_block(q, j, "its dependencies form a cycle");
}

static int plan(struct move *m, struct queue *q, struct mu_buf *list, struct mu_err *err)
{
	unsigned movable = 0, blocked = 0;
	int code = 0;

	if (queue_read(m, 0, q, err))
		return err->code;
	move_crontabs(m, q, true);
	progress_begin("Reading Slurm's jobs");
	for (struct queue_job *j = q->first; j && !code; j = j->next)
		code = plan_job(m, q, j, err);
	progress_end();
	if (code || move_depend_plan(m, q, err))
		return err->code;
	list_submissions(q, list);
	for (const struct queue_job *j = q->first; j; j = j->next) {
		if (j->obstacle)
			move_report("Job %s: cannot move: %s", j->name, j->obstacle);
		else if (j->submission && m->plan)
			move_saved_report(j->submission, "would move");
		blocked += j->obstacle != NULL;
		movable += j->submission && !j->obstacle;
	}
	if (blocked)
		move_report(
		    "Not yet:  %u jobs cannot move, so none does; let those run in Slurm, or cancel them",
		    blocked);
	if (m->plan)
		move_report("Queue:    %u would move, and Slurm's controller would be stopped", movable);
	m->problems += blocked;
	return 0;
}

/* ---- stopping Slurm ---- */

static bool is_unchanged(const struct queue_job *j, const struct queue_job *now)
{
	return j && now && queue_same_request(j, now) && now->hold == j->hold && now->stage == j->stage &&
	       !now->other;
}

static int changed(uint32_t id, struct mu_err *err)
{
	return mu_fail(err, MU_EBUSY, "job %u has changed in Slurm during the import", id);
}

/* The mark notes the job's own hold, so that is read just before. In an inactive partition, Slurm applies an update
 * and then reports a failure, so that is only kept for check_held. */
static int hold_all(const struct move *m, struct queue *q, struct mu_err *err)
{
	MU_CLEANUP(queue_done) struct queue now = {0};
	uint64_t count = 0;

	for (struct queue_job *j = q->first; j; j = j->next) {
		bool has_copy_to_hold = queue_is_copy(j) && !queue_is_locked(j);
		struct mu_err why = {0};

		progress_set(count++, q->by_id.count);
		if (!j->submission && !has_copy_to_hold)
			continue;
		if (queue_read(m, j->id, &now, err))
			return err->code;
		if (!is_unchanged(j, now.first))
			return changed(j->id, err);
		if (queue_mark(m, j, STAGE_MOVING, NULL, &why))
			queue_block(q, j, why.text);
	}
	return 0;
}

static int check_held(const struct move *m, const struct queue *q, struct mu_err *err)
{
	MU_CLEANUP(queue_done) struct queue now = {0};

	if (queue_read(m, 0, &now, err))
		return err->code;
	for (const struct queue_job *j = now.first; j; j = j->next) {
		const struct queue_job *planned = queue_find(q, j->id);

		if (planned && planned->obstacle && !j->stage)
			return mu_fail(err, MU_EIO, "cannot hold job %u: %s", j->id, planned->obstacle);
		if (!is_unchanged(planned, j) || !queue_is_locked(j))
			return changed(j->id, err);
	}
	for (const struct queue_job *j = q->first; j; j = j->next)
		if (j->submission && !queue_find(&now, j->id))
			return changed(j->id, err);
	return 0;
}

/* Since a release seems to fail, the marks go in a second round. Whatever stays is taken up by the next import. */
static void release_all(const struct move *m)
{
	MU_CLEANUP(queue_done) struct queue now = {0};
	struct mu_err ignored = {0};

	for (unsigned round = 0; round < 2 && !queue_read(m, 0, &now, &ignored); round++)
		for (struct queue_job *j = now.first; j; j = j->next) {
			if (j->stage != STAGE_MOVING || j->own_count)
				continue;
			if (!queue_is_locked(j))
				j->hold = HOLD_ADMIN; /* which queue_unmark leaves as it is */
			(void)queue_unmark(m, j, &ignored);
		}
}

static int stop_controller(const struct move *m, struct mu_err *err)
{
	if (slurm_change(m, WORDS("scontrol", "shutdown", "slurmctld"), err))
		return err->code;
	for (unsigned waited_sec = 0; waited_sec < STOP_WAIT_SEC; waited_sec++) {
		if (!move_slurm_answers(m))
			return 0;
		sleep(1);
	}
	return mu_fail(err, MU_ETIMEOUT, "Slurm's controller still answers after scontrol shutdown");
}

/* Tables start to run in this cluster, so they move only when all jobs are held. */
static int hold_and_save(struct move *m, struct queue *q, const struct mu_buf *list, struct mu_err *err)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf states = {0};

	progress_begin("Holding Slurm's jobs");
	int code = hold_all(m, q, err);

	progress_end();
	if (code)
		return code;
	move_crontabs(m, q, false);
	if (m->problems)
		return mu_fail(err, MU_EINVAL, "a table cannot move");
	if (move_saved_states(m, list, &states, err) || check_held(m, q, err))
		return err->code;
	return move_saved_write(list, &states, err);
}

int move_forward(struct move *m, struct mu_err *err)
{
	MU_CLEANUP(queue_done) struct queue q = {0};
	MU_CLEANUP(mu_buf_free) struct mu_buf list = {0};

	if (plan(m, &q, &list, err))
		return err->code;
	if (m->plan || m->problems)
		return 0;
	if (hold_and_save(m, &q, &list, err)) {
		release_all(m);
		return mu_wrap(err, "no job has moved, apart from any table above; repeat the command");
	}
	if (stop_controller(m, err))
		return mu_wrap(err, "no job has moved, and all are held; repeat the command");
	move_report("Slurm:    slurmctld is stopped; disable it, so that a reboot does not start it");
	return 0;
}
