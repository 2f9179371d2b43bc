/* sched/job/state_changes.c: see state_changes.h. */
#include "sched/job/state_changes.h"

#include "proto/schema/pb.h"
#include "proto/value/states.h"
#include "sched/fault/requeue.h"
#include "sched/state/array.h"

static bool is_wanted(const struct sch_ev *ev)
{
	return ev->changes && ev->changes->keep_rows;
}

/* For a range with a step, mu_runs_print would visit each of perhaps a million tasks. */
static void print_tasks(const struct mu_runs *some, const struct mu_tasks *all, struct mu_buf *out)
{
	const struct mu_run *run = &some->v[some->head];

	if (all->step > 1 && mu_runs_count(some) == 1)
		mu_buf_printf(out, "%u-%u:%u", mu_tasks_index(all, run->from),
			      mu_tasks_index(all, run->until - 1), all->step);
	else
		mu_runs_print(some, all, 0, out);
}

static void append(const struct sch_ev *ev, const struct sch_job *j, Mu__JobStateChange change)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf tasks = {0};
	struct mu_buf *out = &ev->changes->job_states;
	size_t start = out->len;

	if (j->tasks)
		print_tasks(j->tasks, &j->array->tasks, &tasks);
	else if (j->array)
		mu_buf_printf(&tasks, "%u", j->task);
	change.array_tasks = (char *)tasks.data;
	SCH_SET(&change, event, ev->at->n);
	SCH_SET(&change, job, j->id);
	(void)mu_buf_grow(out, 4);
	mu_pb_pack(&change.base, out);
	mu_put_be32(out->data + start, (uint32_t)(out->len - start - 4));
}

void sch__note_new_job(const struct sch_ev *ev, const struct sch_job *j)
{
	Mu__JobStateChange change = MU__JOB_STATE_CHANGE__INIT;

	SCH_SET(&change, new_state, j->state);
	if (is_wanted(ev))
		append(ev, j, change);
}

/* The state in which the record of J's run is closed if J enters STATE; 0 if none is. */
static uint32_t run_result(const struct sch_state *st, const struct sch_job *j, uint32_t state)
{
	if (j->state == JOB_COMPLETING && state == JOB_PENDING)
		return j->requeue_after && sch__requeued_by_code(st, j) ? JOB_REQUEUED : j->end_state;
	/* The end of a pending job is that of a run only if a late report replaces a node failure. */
	bool has_run = j->state != JOB_PENDING || j->end_state == JOB_NODE_FAIL;

	return has_run && mu_job_state_ended(state) ? state : 0;
}

void sch__note_state_change(const struct sch_ev *ev, const struct sch_job *j, uint32_t state)
{
	Mu__JobStateChange change = MU__JOB_STATE_CHANGE__INIT;

	if (!is_wanted(ev) || state == j->state)
		return;
	change.has_old_state = true;
	change.old_state = j->state;
	SCH_SET(&change, new_state, state);
	SCH_SET(&change, run_state, j->run ? run_result(ev->st, j, state) : 0);
	if (change.run_state) {
		SCH_SET(&change, exit_code, j->run->exit_code);
		SCH_SET(&change, exit_signal, j->run->exit_signal);
	}
	append(ev, j, change);
}
