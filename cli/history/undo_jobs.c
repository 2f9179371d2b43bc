/* cli/history/undo_jobs.c: see undo_jobs.h. */
#include "cli/history/undo_jobs.h"

#include <string.h>

#include "cli/client/people.h"
#include "proto/schema/field_numbers.h"
#include "proto/schema/fields.h"
#include "proto/value/signals.h"
#include "proto/value/states.h"

/* ---- the jobs of a command, and their earlier rows ---- */

/* A job, array or heterogeneous job that the command names. */
struct target {
	bool whole;
	struct mu_bits tasks; /* unless WHOLE */
	bool found;	      /* something of it has not finished */
	const Mu__Event *event;
};

struct row_list {
	const Mu__JobRow *row;
	const struct row_list *next;
};

struct jobs {
	struct undo *u;
	struct mu_map targets;		/* ID -> struct target */
	struct mu_map by_id[UNDO_NOW];	/* before and after the command: ID -> JobRow */
	struct mu_map arrays[UNDO_NOW]; /* likewise: array ID -> struct row_list */
	void **now;
	size_t now_count;
};

/* One present row that the command was about. */
struct job {
	const Mu__JobRow *was, *left, *is;
	const Mu__Event *event;
	const char *label;
	char *tasks; /* NULL: it is not of an array */
};

static void jobs_done(struct jobs *all)
{
	uint64_t id = 0;

	for (struct target *t = mu_map_next_u64(&all->targets, 0, &id); t;
	     t = mu_map_next_u64(&all->targets, id + 1, &id))
		mu_bits_free(&t->tasks);
	mu_map_clear(&all->targets);
	for (enum undo_when when = UNDO_BEFORE; when < UNDO_NOW; when++) {
		mu_map_clear(&all->by_id[when]);
		mu_map_clear(&all->arrays[when]);
	}
}

static void add_target(struct jobs *all, const Mu__Event *event, uint32_t id, const char *tasks)
{
	struct target *t = mu_map_get_u64(&all->targets, id);

	if (!t) {
		t = mu_arena_dup(&all->u->c->arena, &(struct target){.event = event}, sizeof *t);
		mu_map_put_u64(&all->targets, id, t);
	}
	t->whole = t->whole || !tasks;
	undo_add_tasks(&t->tasks, tasks);
}

static int load_rows(struct jobs *all, struct mu_err *err)
{
	struct undo *u = all->u;

	for (enum undo_when when = UNDO_BEFORE; when < UNDO_NOW; when++) {
		void **rows;
		size_t count;
		int rc =
		    undo_rows_at(u, when, MU__WHAT__WHAT_JOBS, &mu__job_row__descriptor, &rows, &count, err);

		if (rc)
			return rc;
		for (size_t i = 0; i < count; i++) {
			Mu__JobRow *j = rows[i];
			struct row_list link = {j, mu_map_get_u64(&all->arrays[when], j->array_job)};

			if (j->spec && j->array_job)
				mu_map_put_u64(&all->arrays[when], j->array_job,
					       mu_arena_dup(&u->c->arena, &link, sizeof link));
			if (j->spec)
				mu_map_put_u64(&all->by_id[when], j->id, j);
		}
	}
	return undo_rows_at(u, UNDO_NOW, MU__WHAT__WHAT_JOBS, &mu__job_row__descriptor, &all->now,
			    &all->now_count, err);
}

/* The row that IS, which has TASKS, was part of at that time; or NULL. The rows of an array split as it goes on. */
static const Mu__JobRow *earlier_row(const struct jobs *all, enum undo_when when, const Mu__JobRow *is,
				     const struct mu_bits *tasks)
{
	const Mu__JobRow *same = mu_map_get_u64(&all->by_id[when], is->id);

	if (!is->array_job || (same && same->has_array_task && mu_bits_test(tasks, same->array_task)))
		return same;
	for (const struct row_list *l = mu_map_get_u64(&all->arrays[when], is->array_job); l; l = l->next) {
		MU_CLEANUP(mu_bits_free) struct mu_bits earlier = {0};

		if (l->row->has_array_task && !mu_bits_test(tasks, l->row->array_task))
			continue;
		undo_add_row_tasks(&earlier, l->row);
		if (mu_bits_intersects(&earlier, tasks))
			return l->row;
	}
	return NULL;
}

/* False if the command was not about IS, or IS has finished. */
static bool find_job(struct jobs *all, const Mu__JobRow *is, struct job *ret)
{
	MU_CLEANUP(mu_bits_free) struct mu_bits tasks = {0};
	struct target *own = mu_map_get_u64(&all->targets, is->id);
	struct target *family = mu_map_get_u64(&all->targets, undo_job_family(is));
	const Mu__Event *event = NULL;

	if ((!own && !family) || !is->spec || mu_job_state_ended(is->state) || is->state == JOB_COMPLETING)
		return false;
	undo_add_row_tasks(&tasks, is);
	struct target *targets[] = {family, own};

	for (size_t i = 0; i < sizeof targets / sizeof(void *); i++) {
		if (targets[i] && (targets[i]->whole || mu_bits_intersects(&targets[i]->tasks, &tasks))) {
			targets[i]->found = true;
			event = targets[i]->event;
		}
	}
	if (!event)
		return false;
	*ret = (struct job){.was = earlier_row(all, UNDO_BEFORE, is, &tasks),
			    .left = earlier_row(all, UNDO_AFTER, is, &tasks),
			    .is = is,
			    .event = event,
			    .label = undo_job_label(all->u, is, &tasks),
			    .tasks = is->array_job ? (char *)undo_tasks_text(all->u, &tasks, 0) : NULL};
	if (ret->was && ret->left)
		return true;
	UNDO_CANNOT(all->u, "the earlier values of job %s are unknown", ret->label);
	return false;
}

static void name_finished(struct jobs *all)
{
	uint64_t id = 0;

	for (struct target *t = mu_map_next_u64(&all->targets, 0, &id); t;
	     t = mu_map_next_u64(&all->targets, id + 1, &id))
		if (!t->found)
			UNDO_CANNOT(all->u, "job %u has finished", (uint32_t)id);
}

/* ---- updates ---- */

/* J's spec with the values that clearing a field would not bring back. */
static Mu__JobSpec explicit_spec(const Mu__JobRow *j)
{
	Mu__JobSpec s = *j->spec;

	s.has_time_limit_sec = s.has_nice = s.has_site_factor = s.has_begin_usec = 1;
	s.time_limit_sec = j->time_limit_sec;
	return s;
}

/* Why the controller would refuse to give J the value that field F has in OLD (sched/job/evolve_update.c); or NULL. */
static const char *refusal_of(const struct undo *u, const struct job *j, const Mu__JobSpec *old,
			      const ProtobufCFieldDescriptor *f)
{
	bool started = j->is->state != JOB_PENDING, needs_operator = false;

	switch (f->id) {
	case PB_JobSpec_time_limit_sec:
		needs_operator = started && j->is->time_limit_sec >= 0 &&
				 (old->time_limit_sec < 0 || old->time_limit_sec > j->is->time_limit_sec);
		break;
	case PB_JobSpec_priority:
		if (!old->has_priority)
			return "hold and release it to restore its calculated priority";
		needs_operator = old->priority > j->is->priority || j->is->held_by_admin;
		break;
	case PB_JobSpec_nice:
		needs_operator = old->nice < 0;
		break;
	case PB_JobSpec_qos:
		needs_operator = started;
		break;
	case PB_JobSpec_admin_comment:
	case PB_JobSpec_site_factor:
		needs_operator = true;
		break;
	case PB_JobSpec_name:
	case PB_JobSpec_comment:
	case PB_JobSpec_requeue:
	case PB_JobSpec_mail_user:
	case PB_JobSpec_mail_type:
	case PB_JobSpec_hint:
		break;
	default:
		return started ? "it has started" : NULL;
	}
	return needs_operator && u->level < CALLER_OPERATOR ? "only an operator can make this change" : NULL;
}

static void restore_field(struct undo *u, const struct job *j, const ProtobufCFieldDescriptor *f,
			  Mu__JobUpdate *back, struct mu_buf *text)
{
	const ProtobufCMessage *was = &j->was->spec->base, *left = &j->left->spec->base,
			       *is = &j->is->spec->base;
	const Mu__JobSpec *asked = j->event->job_update->spec, old = explicit_spec(j->was);
	struct mu_buf values = {0};

	/* A large update goes on after its log entry, so LEFT may not show it yet. */
	if (asked && mu_field_count(&asked->base, f) && undo_same_field(&asked->base, is, f))
		left = is;
	if (undo_same_field(was, left, f) || undo_same_field(was, is, f) || undo_same_field(&old.base, is, f))
		return;
	undo_list_change(u, &values, is, &old.base, f);
	const char *change = undo_taken(u, &values);
	const char *refusal =
	    undo_same_field(left, is, f) ? refusal_of(u, j, &old, f) : "it has changed since this event";

	if (refusal) {
		UNDO_CANNOT(u, "job %s: %s: %s", j->label, change, refusal);
		return;
	}
	if (mu_field_count(&old.base, f))
		undo_take(&old.base, f, &back->spec->base, f);
	else
		back->clear[back->n_clear++] = f->id;
	undo_list(text, change);
}

static Mu__JobUpdate *new_update(struct undo *u, uint32_t job)
{
	Mu__JobUpdate *back = UNDO_NEW(u, Mu__JobUpdate, MU__JOB_UPDATE__INIT);

	back->has_job = 1;
	back->job = job;
	back->spec = UNDO_NEW(u, Mu__JobSpec, MU__JOB_SPEC__INIT);
	return back;
}

/* StartTime=now leaves the spec alone, and changes only when the job is eligible. */
static void restore_begin(struct undo *u, const struct job *j, Mu__JobUpdate *back, struct mu_buf *text)
{
	const ProtobufCFieldDescriptor *f =
	    protobuf_c_message_descriptor_get_field(&mu__job_spec__descriptor, PB_JobSpec_begin_usec);
	Mu__JobSpec present = MU__JOB_SPEC__INIT;

	if (j->was->eligible_usec <= cli_now_usec() || j->is->eligible_usec > cli_now_usec())
		return;
	if (j->is->state != JOB_PENDING) {
		UNDO_CANNOT(u, "job %s has started, so its StartTime cannot be restored", j->label);
		return;
	}
	present.has_begin_usec = back->spec->has_begin_usec = 1;
	present.begin_usec = u->time_usec;
	back->spec->begin_usec = j->was->eligible_usec;
	undo_list_change(u, text, &present.base, &back->spec->base, f);
}

static void restore_job(struct undo *u, const struct job *j)
{
	Mu__JobUpdate *back = new_update(u, j->tasks ? j->is->array_job : j->is->id);
	struct mu_buf text = {0};

	if (j->was->state != JOB_PENDING && j->left->node_count < j->was->node_count)
		UNDO_CANNOT(u, "nodes released by job %s cannot be added back", j->label);
	if (j->event->job_update->accrue_again)
		UNDO_CANNOT(u, "the age of job %s in the queue cannot be restored", j->label);
	back->tasks = j->tasks;
	back->has_component = back->component = j->is->het_job != 0;
	back->clear = mu_arena_alloc(&u->c->arena, mu__job_spec__descriptor.n_fields * sizeof *back->clear);
	MU_FIELD_EACH (f, &back->spec->base)
		if (f->id != PB_JobSpec_array && f->id != PB_JobSpec_requested &&
		    f->id != PB_JobSpec_qos_granted)
			restore_field(u, j, f, back, &text);
	if (j->event->job_update->begin_now)
		restore_begin(u, j, back, &text);
	if (text.len)
		undo_step_event(u, MU__EVENT__KIND_JOB_UPDATE,
				mu_arena_printf(&u->c->arena, "job %s: %s", j->label, undo_taken(u, &text)))
		    ->job_update = back;
}

static void restore_throttle(struct undo *u, const struct job *j)
{
	uint32_t array = j->is->array_job, was = j->was->array_throttle, is = j->is->array_throttle;

	if (was == is)
		return;
	const char *text =
	    mu_arena_printf(&u->c->arena, "job %u: ArrayTaskThrottle: %u -> %u", array, is, was);

	if (is != j->event->job_update->array_throttle) {
		UNDO_CANNOT(u, "%s: it has changed since this event", text);
		return;
	}
	Mu__JobUpdate *back = new_update(u, array);

	back->has_array_throttle = 1;
	back->array_throttle = was;
	undo_step_event(u, MU__EVENT__KIND_JOB_UPDATE, text)->job_update = back;
}

int undo_job_updates(struct undo *u, struct mu_err *err)
{
	MU_CLEANUP(jobs_done) struct jobs all = {.u = u};
	MU_CLEANUP(mu_map_clear) struct mu_map throttled = {0};
	int rc = load_rows(&all, err);

	if (rc)
		return rc;
	for (size_t i = 0; i < u->event_count; i++)
		add_target(&all, u->events[i], u->events[i]->job_update->job,
			   u->events[i]->job_update->tasks);
	for (size_t i = 0; i < all.now_count; i++) {
		struct job j;

		if (!find_job(&all, all.now[i], &j))
			continue;
		restore_job(u, &j);
		if (j.event->job_update->has_array_throttle && !mu_map_get_u64(&throttled, j.is->array_job)) {
			mu_map_put_u64(&throttled, j.is->array_job, u);
			restore_throttle(u, &j);
		}
	}
	name_finished(&all);
	return 0;
}

/* ---- holds ---- */

enum hold { NOT_HELD, USER_HOLD, ADMIN_HOLD, HOLD_KINDS };

/* The jobs that go back to one kind of hold, in one request. */
struct hold_batch {
	Mu__JobHold *back; /* NULL: none yet */
	struct mu_buf labels;
};

static enum hold hold_of(const Mu__JobRow *j)
{
	if (j->priority)
		return NOT_HELD;
	return j->held_by_admin ? ADMIN_HOLD : USER_HOLD;
}

static void flush_holds(struct undo *u, struct hold_batch *batch, enum hold kind)
{
	static const char *const outcome[HOLD_KINDS] = {"released", "held (JobHeldUser)",
							"held (JobHeldAdmin)"};

	if (!batch->back)
		return;
	undo_step_event(
	    u, MU__EVENT__KIND_JOB_HOLD,
	    mu_arena_printf(&u->c->arena, "job %s: %s", undo_taken(u, &batch->labels), outcome[kind]))
	    ->job_hold = batch->back;
	batch->back = NULL;
}

static void add_hold(struct undo *u, struct hold_batch *batch, enum hold kind, const struct job *j)
{
	if (!batch->back) {
		batch->back = UNDO_NEW(u, Mu__JobHold, MU__JOB_HOLD__INIT);
		batch->back->has_release = batch->back->has_by_admin = 1;
		batch->back->release = kind == NOT_HELD;
		batch->back->by_admin = kind == ADMIN_HOLD;
		batch->back->job = mu_arena_alloc(&u->c->arena, MU_SIGNAL_IDS_PER_PART * sizeof(uint32_t));
		batch->back->some = mu_arena_alloc(&u->c->arena, MU_SIGNAL_IDS_PER_PART * sizeof(void *));
	}
	Mu__JobHold *back = batch->back;

	if (j->tasks) {
		Mu__ArrayTasks *some = UNDO_NEW(u, Mu__ArrayTasks, MU__ARRAY_TASKS__INIT);

		some->has_job = 1;
		some->job = j->is->array_job;
		some->tasks = j->tasks;
		back->some[back->n_some++] = some;
	} else {
		back->job[back->n_job++] = j->is->id;
	}
	undo_list(&batch->labels, j->label);
	if (back->n_job + back->n_some == MU_SIGNAL_IDS_PER_PART)
		flush_holds(u, batch, kind);
}

int undo_job_hold(struct undo *u, struct mu_err *err)
{
	MU_CLEANUP(jobs_done) struct jobs all = {.u = u};
	const Mu__JobHold *did = u->event->job_hold;
	struct hold_batch batches[HOLD_KINDS] = {0};
	int rc = load_rows(&all, err);

	if (rc)
		return rc;
	for (size_t i = 0; i < did->n_job; i++)
		add_target(&all, u->event, did->job[i], NULL);
	for (size_t i = 0; i < did->n_some; i++)
		add_target(&all, u->event, did->some[i]->job, did->some[i]->tasks);
	for (size_t i = 0; i < all.now_count; i++) {
		struct job j;

		if (!find_job(&all, all.now[i], &j))
			continue;
		enum hold was = hold_of(j.was), is = hold_of(j.is);
		bool in_effect = did->release ? is == NOT_HELD : is != NOT_HELD;

		if (was == is || !in_effect)
			continue;
		if (did->release && j.is->state != JOB_PENDING && j.was->state == JOB_PENDING)
			UNDO_CANNOT(u, "job %s has started since it was released", j.label);
		else if ((was == ADMIN_HOLD || is == ADMIN_HOLD) && u->level < CALLER_OPERATOR)
			UNDO_CANNOT(u, "job %s: only an operator can change an administrator's hold",
				    j.label);
		else
			add_hold(u, &batches[was], was, &j);
	}
	for (enum hold kind = NOT_HELD; kind < HOLD_KINDS; kind++)
		flush_holds(u, &batches[kind], kind);
	name_finished(&all);
	return 0;
}
