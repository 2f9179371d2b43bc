/* sched/explain/trial.c: see trial.h. */
#include "sched/explain/trial.h"

#include "proto/base/credential.h"
#include "proto/schema/event_type.h"
#include "proto/schema/field_numbers.h"
#include "proto/schema/message_new.h"
#include "sched/explain/copy.h"
#include "sched/node/transition.h"
#include "sched/state/array.h"
#include "sched/state/gpu_drain.h"
#include "sched/state/plan.h"
#include "sched/state/queue.h"

char *sch__tasks_to_change(const struct sch_job *job, struct mu_arena *arena)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf list = {0};

	if (!job->array || job->array->id != job->id)
		return NULL;
	if (!job->tasks)
		return mu_arena_printf(arena, "%u", job->task);
	mu_runs_print(job->tasks, &job->array->tasks, 0, &list);
	return mu_arena_strdup(arena, (const char *)list.data);
}

static const struct sch_job *find_record(const struct sch_state *st, uint32_t id, const uint32_t *task)
{
	const struct sch_array *array = task ? sch__array(st, id) : NULL;

	return array ? sch__array_task(st, array, *task) : sch__job(st, id);
}

struct sch_trial sch__trial_run(struct sch_state *copy, uint32_t id, const uint32_t *task, int64_t until_usec,
				int64_t *steps_left, struct mu_arena *arena)
{
	const struct sch_job *job = find_record(copy, id, task);
	struct sch_trial trial = {.run = sch__forecast_run(NULL, NULL, NULL), .is_known = true};

	if (!job || job->state != JOB_PENDING)
		return trial;
	struct sch_forecast_options options = {.job = job->id, .task = task, .until_usec = until_usec};

	trial.future = sch_forecast_run(copy, &options, steps_left);
	trial.run = sch__forecast_awaited(trial.future);
	trial.is_known = trial.run->was_pending && !trial.run->is_rough;
	job = find_record(copy, id, task);
	if (!trial.run->order && job && job->state == JOB_PENDING && job->plan_claim)
		trial.claimed_nodes = sch__describe_text(sch__task_plan(job, 0).nodes, arena);
	return trial;
}

static void end_outage(struct sch_state *copy, const struct mu_bits *nodes)
{
	for (uint32_t r = mu_bits_next(nodes, 0); r != UINT32_MAX; r = mu_bits_next(nodes, r + 1)) {
		struct sch_node *node = copy->by_rank[r];

		sch__gpu_drains_set(node, NULL, 0);
		if (!node->usable) {
			node->row->flags = 0;
			node->row->base_state = NODE_IDLE;
			node->row->health_checking = false;
		}
		sch__node_changed(copy, node);
	}
}

static void release_nodes(struct sch_resv *r, const struct mu_bits *nodes)
{
	uint32_t kept = 0;

	for (uint32_t i = 0; i < r->part_count; i++) {
		if (mu_bits_test(nodes, r->part[i].node->rank))
			sch__resv_units_free(&r->part[i].units);
		else
			r->part[kept++] = r->part[i];
	}
	r->part_count = kept;
	mu_bits_andnot(&r->nodes, nodes);
}

static void request_as_root(struct sch_state *copy, Mu__Event event, int64_t *steps_left)
{
	enum { STEPS_PER_REQUEST = 100 };
	MU_CLEANUP(sch_changes_free) struct sch_changes changes = {0};
	Mu__Author root = MU__AUTHOR__INIT;

	SCH_SET(&root, operator_, true);
	root.verifier = mu_credential_name(MU_CREDENTIAL_SOCKET);
	event.author = &root;
	(void)sch__copy_fold(copy, &event, &changes, NULL);
	*steps_left -= STEPS_PER_REQUEST;
}

static void delete_reservations(struct sch_state *copy, const struct mu_map *names, int64_t *steps_left)
{
	Mu__ReservationChanged change = MU__RESERVATION_CHANGED__INIT;
	Mu__ReservationRow row = MU__RESERVATION_ROW__INIT;
	Mu__Event event = MU__EVENT__INIT;
	const uint8_t *key = NULL;
	size_t len = 0;

	SCH_SET(&change, remove, true);
	change.row = &row;
	event.kind_case = MU__EVENT__KIND_RESERVATION_CHANGED;
	event.reservation_changed = &change;
	while ((row.name = mu_map_seek(names, key, len, key != NULL, &key, &len))) {
		request_as_root(copy, event, steps_left);
		struct sch_resv *in_use = sch__resv(copy, row.name);

		if (in_use) { /* It cannot be deleted while it has jobs. */
			release_nodes(in_use, &in_use->nodes);
			in_use->row->licenses = NULL;
		}
	}
}

static void make_eligible(struct sch_state *copy, uint32_t id, const struct sch_trial_removal *removal,
			  int64_t *steps_left)
{
	Mu__JobUpdate update = MU__JOB_UPDATE__INIT;
	Mu__JobSpec spec = MU__JOB_SPEC__INIT;
	Mu__Event event = MU__EVENT__INIT;
	uint32_t field = PB_JobSpec_dependency;

	SCH_SET(&update, job, id);
	SCH_SET(&update, begin_now, removal->begin_time);
	update.spec = &spec;
	update.clear = &field;
	update.n_clear = removal->dependency ? 1 : 0;
	event.kind_case = MU__EVENT__KIND_JOB_UPDATE;
	event.job_update = &update;
	request_as_root(copy, event, steps_left);
}

/* Makes the request EVENT for each of JOBS, which may be NULL. */
static void request_for_each(struct sch_state *copy, Mu__Event *event, const struct mu_map *jobs,
			     int64_t *steps_left, struct mu_arena *arena)
{
	uint64_t key = 0;

	for (const struct sch_job *job; jobs && (job = mu_map_next_u64(jobs, key + 1, &key));) {
		Mu__ArrayTasks tasks = MU__ARRAY_TASKS__INIT, *some = &tasks;
		uint32_t id = job->id;

		SCH_SET(&tasks, job, id);
		tasks.tasks = sch__tasks_to_change(job, arena);
		mu_event_set_jobs(event,
				  &(struct mu_event_jobs){&id, &some, !tasks.tasks, tasks.tasks != NULL});
		request_as_root(copy, *event, steps_left);
	}
}

struct sch_trial sch__trial_without(const struct sch_state *st, struct sch_job_task task,
				    const struct sch_trial_removal *removal, int64_t until_usec,
				    int64_t *steps_left, struct mu_arena *arena)
{
	struct sch_state *copy = sch__copy_within(st, steps_left);
	Mu__Event hold = MU__EVENT__INIT, cancel = MU__EVENT__INIT;

	if (!copy)
		return (struct sch_trial){.run = sch__forecast_run(NULL, NULL, NULL)};
	if (removal->outage)
		end_outage(copy, removal->outage);
	for (struct sch_resv *r = sch__resv_next(copy, NULL); r && removal->reserved;
	     r = sch__resv_next(copy, r))
		if (!sch__resv_wanted_by(r, task.job))
			release_nodes(r, removal->reserved);
	hold.kind_case = MU__EVENT__KIND_JOB_HOLD;
	hold.job_hold = mu_message_new(&mu__job_hold__descriptor, arena);
	request_for_each(copy, &hold, removal->pending_jobs, steps_left, arena);
	if (removal->reservations)
		delete_reservations(copy, removal->reservations, steps_left);
	if (removal->dependency || removal->begin_time)
		make_eligible(copy, task.job->id, removal, steps_left);
	cancel.kind_case = MU__EVENT__KIND_JOB_SIGNAL;
	cancel.job_signal = mu_message_new(&mu__job_signal__descriptor, arena);
	request_for_each(copy, &cancel, removal->running_jobs, steps_left, arena);
	sch__wake(copy);
	struct sch_trial trial =
	    sch__trial_run(copy, task.has_task ? task.job->array->id : task.job->id,
			   task.has_task ? &task.task : NULL, until_usec, steps_left, arena);

	sch_state_free(copy);
	return trial;
}

void sch__trial_done(struct sch_trial *trial)
{
	sch_forecast_free(trial->future);
	trial->future = NULL;
}
