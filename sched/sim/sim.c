/* sched/sim/sim.c: see sim.h. A heap of moments; at each the event, then passes until the core is at rest. */
#include "sched/sim/sim_int.h"

#include <assert.h>
#include <stdlib.h>

#include "proto/base/alloc.h"
#include "proto/base/credential.h"
#include "proto/base/min_max.h"
#include "proto/config/conf.h"
#include "proto/config/sandbox.h"
#include "proto/schema/message_new.h"
#include "sched/sim/idle_period.h"
#include "sched/state/queue.h"
#include "sched/state/array.h"
#include "sched/outcome.h"

/* Ticks in a row after which nothing has started and nobody ran: nothing will. A year of them every five
 * minutes. */
#define IDLE_TICKS 110000u

enum kind { ACT, SUBMIT, END, CANCEL, CHECKPOINT, IDLE, RELEASE, STALL };
struct moment {
	int64_t usec;
	uint32_t job; /* or act */
	uint8_t kind;
};
struct live {		     /* what the outside knows of a job */
	int64_t end_usec;    /* 0: it does not run */
	int64_t paused_usec; /* when it was suspended */
	int64_t since_usec;  /* when its run would have begun without suspensions */
	uint32_t attempt, cpus;
	bool counted;
	bool skips_idle; /* it was preempted for its idle period */
	struct sch_idle_period delay; /* in which it last waited for its data */
};
struct sch_sim {
	struct sch_state *st;
	struct sch_changes changes;
	struct mu_arena arena, slice;
	struct mu_buf buf;
	int64_t now_usec;
	struct sch_sim_job *job;
	uint32_t job_count;
	struct live *live;
	const struct sch_sim_act *act;
	uint32_t act_count;
	uint32_t checkpoint_interval_sec; /* 0: jobs write none */
	struct sch_sim_storage storage;
	int64_t stall_end_usec; /* 0: the stall has not begun */
	struct moment *heap;
	size_t heap_count, heap_cap;
	struct mu_map by_id; /* index + 1 of the latest job with each ID */
	struct mu_map numbers; /* of a recorded workload: number -> 1 + index */
	const struct sch_sim_watch *watch;
	const struct sch_sim_tap *tap;
	struct mu_buf tapped; /* events of the entry that is open, one behind the other */
	size_t *part_end, parts, part_cap;
	int tap_code; /* what the tap returned */
	struct sch_sim_figures f;
	uint64_t cpus_held;
	int64_t held_since_usec;
};

/* ---- the heap ---- */

static bool before(const struct moment *a, const struct moment *b)
{
	if (a->usec != b->usec)
		return a->usec < b->usec;
	if ((a->kind == ACT) != (b->kind == ACT))
		return a->kind == ACT;
	return a->job != b->job ? a->job < b->job : a->kind < b->kind;
}

static void push(struct sch_sim *s, int64_t usec, uint32_t job, enum kind kind)
{
	s->heap = mu_array_room(s->heap, s->heap_count, &s->heap_cap, sizeof(s->heap[0]));
	struct moment m = {.usec = usec, .job = job, .kind = (uint8_t)kind};
	size_t i = s->heap_count++;
	for (; i && before(&m, &s->heap[(i - 1) / 2]); i = (i - 1) / 2)
		s->heap[i] = s->heap[(i - 1) / 2];
	s->heap[i] = m;
}

static struct moment pop(struct sch_sim *s)
{
	struct moment top = s->heap[0], last = s->heap[--s->heap_count];
	size_t i = 0, child;
	while ((child = 2 * i + 1) < s->heap_count) {
		if (child + 1 < s->heap_count && before(&s->heap[child + 1], &s->heap[child]))
			child++;
		if (!before(&s->heap[child], &last))
			break;
		s->heap[i] = s->heap[child];
		i = child;
	}
	s->heap[i] = last;
	return top;
}

/* ---- events ---- */

static void hold(struct sch_sim *s, int64_t cpus)
{
	s->f.busy_cpu_usec += s->cpus_held * (uint64_t)(s->now_usec - s->held_since_usec);
	s->held_since_usec = s->now_usec;
	s->cpus_held = (uint64_t)((int64_t)s->cpus_held + cpus);
}

Mu__Event *sch_sim__event(struct mu_arena *arena, Mu__Event__KindCase kind, enum mu_credential credential)
{
	Mu__Event *e = mu_message_new(&mu__event__descriptor, arena);
	e->kind_case = kind;
	e->author = mu_message_new(&mu__author__descriptor, arena);
	e->author->verifier = mu_credential_name(credential);
	SCH_SET(e->author, operator_, true);
	return e;
}

static int tell(struct sch_sim *s, enum sch_sim_what what, uint32_t job, const Mu__Start *start)
{
	if (!s->watch || !s->watch->tell)
		return 0;
	return s->watch->tell(s->watch->arg, what, job, start, s->buf.data, s->buf.len);
}

/* The event in BUF belongs to the entry that is open. */
static void keep_part(struct sch_sim *s)
{
	mu_buf_add(&s->tapped, s->buf.data, s->buf.len);
	s->part_end = mu_array_room(s->part_end, s->parts, &s->part_cap, sizeof(s->part_end[0]));
	s->part_end[s->parts++] = s->tapped.len;
}

static void tap(struct sch_sim *s)
{
	struct mu_view *event = mu_arena_alloc(&s->slice, (s->parts + 1) * sizeof(event[0]));
	for (size_t i = 0; i < s->parts; i++) {
		size_t from = i ? s->part_end[i - 1] : 0;
		event[i] = (struct mu_view){s->tapped.data + from, s->part_end[i] - from};
	}
	if (!s->tap_code)
		s->tap_code = s->tap->entry(s->tap->arg, sch_pos(s->st), s->now_usec, event, s->parts);
	mu_buf_reset(&s->tapped);
	s->parts = 0;
}

/* Folds E as part N of the entry that is open; the verdict's code. */
static int fold(struct sch_sim *s, const Mu__Event *e, uint32_t n, struct sch_verdict *v, struct mu_err *err)
{
	struct sch_at at = {.pos = sch_pos(s->st) + 1, .n = n, .time_usec = s->now_usec};
	mu_buf_reset(&s->buf);
	mu_pb_pack(&e->base, &s->buf);
	if (s->tap)
		keep_part(s);
	int rc = sch_evolve(s->st, &at, s->buf.data, s->buf.len, v, &s->changes, err);
	s->f.events++;
	if (rc)
		return rc;
	if (v->code)
		mu_fail(err, v->code, "%s", v->text);
	return v->code;
}

static void close_entry(struct sch_sim *s)
{
	sch_entry_done(s->st, sch_pos(s->st) + 1, s->now_usec, &s->changes);
	if (s->tap && s->parts)
		tap(s);
}

int sch_sim_event(struct sch_sim *s, const Mu__Event *event, struct mu_err *err)
{
	struct sch_verdict v = {0};
	int rc = fold(s, event, 0, &v, err);
	close_entry(s);
	sch_changes_reset(&s->changes);
	return rc;
}

/* ---- what became of jobs ---- */

static uint32_t index_of(const struct sch_sim *s, uint32_t id)
{
	return (uint32_t)(uintptr_t)mu_map_get_u64(&s->by_id, id);
}

static void know_id(struct sch_sim *s, uint32_t id, uint32_t job)
{
	mu_map_put_u64(&s->by_id, id, (void *)((uintptr_t)job + 1));
}

/* The place of task TASK of J's array in the workload, plus 1; 0: none. J may be a job of its own. */
static uint32_t place_of(const struct sch_sim *s, const struct sch_job *j, uint32_t task)
{
	uint32_t base = index_of(s, sch__job_family(j));
	if (!j->array || !base)
		return base;
	uint32_t ordinal = mu_tasks_ordinal(&j->array->tasks, task);
	return ordinal < s->job[base - 1].tasks ? base + ordinal : 0;
}

static int64_t length_of(const struct sch_sim_job *mine, const struct sch_job *j)
{
	int64_t limit = j->time_limit_sec >= 0 ? j->time_limit_sec * SCH_USEC : INT64_MAX;
	int64_t left_usec = mine->run_usec - mine->saved_usec;
	if (left_usec < limit)
		return left_usec;
	return limit > 0 ? limit : 1;
}

static int64_t next_checkpoint_usec(const struct sch_sim *s, uint32_t index)
{
	return s->live[index].since_usec + s->job[index].checkpoint_usec + s->checkpoint_interval_sec * SCH_USEC;
}

static void plan_checkpoint(struct sch_sim *s, uint32_t index)
{
	if (s->checkpoint_interval_sec && next_checkpoint_usec(s, index) < s->live[index].end_usec)
		push(s, next_checkpoint_usec(s, index), index, CHECKPOINT);
}

/* Within its present run. */
static struct sch_idle_period idle_period(const struct sch_sim *s, uint32_t index)
{
	const struct sch_sim_job *mine = &s->job[index];
	int64_t since_usec = s->live[index].since_usec;
	int64_t from_usec = since_usec + mine->idle_after_usec - mine->saved_usec;

	if (s->now_usec < s->live[index].delay.until_usec)
		return s->live[index].delay;
	if (s->live[index].skips_idle)
		return (struct sch_idle_period){0};
	return (struct sch_idle_period){MU_MAX(from_usec, since_usec), from_usec + mine->idle_usec};
}

static void plan_idle_period(struct sch_sim *s, uint32_t index)
{
	if ((s->job[index].idle_usec && !s->live[index].skips_idle) || s->job[index].delay_usec)
		push(s, s->now_usec, index, IDLE);
}

static void plan_run(struct sch_sim *s, uint32_t index)
{
	push(s, s->live[index].end_usec, index, END);
	plan_checkpoint(s, index);
	plan_idle_period(s, index);
}

/* The running J waits for its data for LENGTH_USEC more. Its time limit goes on. */
static void delay(struct sch_sim *s, uint32_t index, const struct sch_job *j, int64_t length_usec)
{
	struct live *l = &s->live[index];

	if (!length_usec)
		return;
	if (l->delay.until_usec <= s->now_usec)
		l->delay = (struct sch_idle_period){s->now_usec, s->now_usec};
	l->delay.until_usec += length_usec;
	l->since_usec += length_usec;
	l->end_usec += length_usec;
	s->job[index].delay_usec += length_usec;
	if (j->time_limit_sec > 0)
		l->end_usec = MU_MAX(MU_MIN(l->end_usec, sch__job_end_usec(j)), s->now_usec);
}

static int stall(struct sch_sim *s)
{
	s->stall_end_usec = s->now_usec + s->storage.stall_usec;
	for (uint32_t i = 0; i < s->job_count; i++) {
		if (s->live[i].end_usec <= s->now_usec || s->live[i].paused_usec)
			continue;
		delay(s, i, sch__job(s->st, s->job[i].id), s->storage.stall_usec);
		plan_run(s, i);
	}
	return 0;
}

/* The job has saved nothing while it was idle. If no work was to follow, it has lost none. */
static void await_owner(struct sch_sim *s, uint32_t index)
{
	struct sch_sim_job *mine = &s->job[index];
	struct sch_idle_period period = idle_period(s, index);
	int64_t worked_usec = period.from_usec - s->live[index].since_usec;
	bool is_done = mine->idle_after_usec + mine->idle_usec >= mine->run_usec;

	if (s->now_usec < s->live[index].delay.until_usec) {
		push(s, period.until_usec, index, RELEASE);
		return;
	}
	if (is_done)
		mine->checkpoint_usec = worked_usec;
	else if (s->checkpoint_interval_sec)
		mine->checkpoint_usec = worked_usec - worked_usec % (s->checkpoint_interval_sec * SCH_USEC);
	if (!is_done && mine->state == JOB_PENDING)
		mine->saved_usec += period.until_usec - period.from_usec;
	s->live[index].skips_idle = true;
	push(s, period.until_usec, index, is_done ? CANCEL : RELEASE);
}

static void job_runs(struct sch_sim *s, uint32_t index, const struct sch_job *j)
{
	struct sch_sim_job *mine = &s->job[index];
	struct live *l = &s->live[index];
	if (l->paused_usec) {
		l->end_usec += s->now_usec - l->paused_usec;
		l->since_usec += s->now_usec - l->paused_usec;
		l->paused_usec = 0;
		plan_run(s, index);
	} else if (j->attempt != l->attempt || !l->end_usec) {
		mine->start_usec = s->now_usec;
		mine->end_usec = 0;
		s->f.starts++;
		s->f.started += l->attempt == 0;
		l->attempt = j->attempt;
		l->cpus = j->cpus_total;
		l->counted = true;
		hold(s, l->cpus);
		l->end_usec = s->now_usec + length_of(mine, j);
		l->since_usec = s->now_usec;
		l->delay = (struct sch_idle_period){0};
		mine->checkpoint_usec = mine->delay_usec = 0;
		delay(s, index, j, s->storage.loading_usec + MU_MAX(s->stall_end_usec - s->now_usec, 0));
		plan_run(s, index);
	}
}

/* The nodes are asked to end it: they do, at once. */
static void job_must_end(struct sch_sim *s, uint32_t index)
{
	if (s->live[index].paused_usec)
		s->live[index].since_usec += s->now_usec - s->live[index].paused_usec;
	s->live[index].end_usec = s->now_usec;
	s->live[index].paused_usec = 0;
	push(s, s->now_usec, index, END);
}

static int job_left(struct sch_sim *s, uint32_t index, const struct sch_job *j)
{
	struct sch_sim_job *mine = &s->job[index];
	struct live *l = &s->live[index];
	int64_t ran_usec = (l->paused_usec ? l->paused_usec : s->now_usec) - l->since_usec;
	int64_t unspent_usec = MU_MAX(l->delay.until_usec - s->now_usec, 0);
	l->end_usec = l->paused_usec = 0;
	if (!l->counted)
		return 0;
	l->counted = false;
	mine->end_usec = s->now_usec;
	mine->delay_usec -= unspent_usec;
	mine->was_idle = j->run && j->run->idle_gpus.preempted;
	if (mine->was_idle)
		await_owner(s, index);
	if (mine->state == JOB_PENDING || mine->state == JOB_PREEMPTED) {
		mine->interruptions++;
		mine->saved_usec += mine->checkpoint_usec;
		mine->lost_usec += ran_usec + unspent_usec - mine->checkpoint_usec;
	}
	hold(s, -(int64_t)l->cpus);
	return tell(s, SCH_SIM_ENDED, index, NULL);
}

/* Looks at every job that the entry changed. */
static int look(struct sch_sim *s)
{
	int rc = 0;
	for (size_t i = 0; i < s->changes.count && !rc; i++) {
		const struct sch_change *c = &s->changes.v[i];
		if (c->key.kind != SCH_ROW_JOB || c->gone)
			continue;
		const struct sch_job *j = sch__job(s->st, mu_get_be32(c->key.bytes));
		uint32_t index = j && !j->tasks ? place_of(s, j, j->task) : 0;
		if (!index--)
			continue;
		struct live *l = &s->live[index];
		s->job[index].id = j->id;
		s->job[index].state = j->state;
		s->job[index].restarts = j->restarts;
		if (j->state == JOB_PENDING && j->plan_start_usec > 0 && !s->job[index].planned_usec)
			s->job[index].planned_usec = j->plan_start_usec;
		if (j->state == JOB_RUNNING)
			job_runs(s, index, j);
		else if (j->state == JOB_SUSPENDED && !l->paused_usec)
			l->paused_usec = s->now_usec;
		else if (j->state == JOB_COMPLETING && l->end_usec != s->now_usec)
			job_must_end(s, index);
		else if (j->state == JOB_PENDING || mu_job_state_ended(j->state))
			rc = job_left(s, index, j);
	}
	sch_changes_reset(&s->changes);
	return rc;
}

/* ---- passes ---- */

static void count_slice(struct sch_sim *s, const Mu__Decided *d)
{
	s->f.decided++;
	s->f.passes += d->cursor_out == 0;
	s->f.steps += d->steps;
	s->f.steps_max = d->steps > s->f.steps_max ? d->steps : s->f.steps_max;
	s->f.planned += d->n_plan;
}

static int tell_starts(struct sch_sim *s, const Mu__Decided *d)
{
	int rc = 0;
	for (size_t i = 0; i < d->n_start && !rc; i++) {
		const struct sch_job *j = sch__job(s->st, d->start[i]->job);
		uint32_t index =
		    j ? place_of(s, j, d->start[i]->has_task_index ? d->start[i]->task_index : j->task)
		      : index_of(s, d->start[i]->job);
		if (index)
			rc = tell(s, SCH_SIM_STARTED, index - 1, d->start[i]);
	}
	return rc;
}

static int settle(struct sch_sim *s, uint32_t budget, struct mu_err *err)
{
	int rc = look(s);
	while (!rc && sch_wants_decide(s->st)) {
		struct sch_verdict v = {0};
		Mu__Event *e = NULL;
		Mu__Author leader = MU__AUTHOR__INIT;
		mu_arena_reset(&s->slice);
		rc = sch_decide(s->st, budget ? budget : UINT32_MAX, &s->slice, &e);
		if (rc || !e)
			break;
		leader.verifier = mu_credential_name(MU_CREDENTIAL_CONTROLLER);
		SCH_SET(&leader, operator_, true);
		e->author = &leader;
		rc = fold(s, e, 0, &v, err);
		close_entry(s);
		if (rc)
			return mu_fail(err, MU_ECORRUPT,
				       "a new scheduling decision was rejected when applied: %s", v.text);
		count_slice(s, e->decided);
		rc = tell(s, SCH_SIM_EVENT, 0, NULL);
		if (!rc)
			rc = look(s);
		if (!rc)
			rc = tell_starts(s, e->decided);
	}
	if (s->st->pending > s->f.waiting_max)
		s->f.waiting_max = s->st->pending;
	return rc;
}

/* What the job waits for is not known before it has its id: the spec is the job's own but for that. */
static Mu__JobSpec *spec_of(struct sch_sim *s, const struct sch_sim_job *mine)
{
	Mu__JobSpec *spec = mine->spec;
	const struct sch_job *parent = mine->after ? sch__job(s->st, s->job[mine->after - 1].id) : NULL;
	if (!parent)
		return spec;
	spec = mu_arena_dup(&s->arena, spec, sizeof(*spec));
	spec->dependency = mu_arena_printf(&s->arena, "afterany:%u", parent->id);
	return spec;
}

static int submit(struct sch_sim *s, uint32_t index, struct mu_err *err)
{
	struct sch_sim_job *mine = &s->job[index];
	Mu__Event *e = sch_sim__event(&s->arena, MU__EVENT__KIND_SUBMITTED, MU_CREDENTIAL_SOCKET);
	struct sch_verdict v = {0};
	struct mu_err why = {0};
	e->author = mine->author;
	e->submitted = mu_message_new(&mu__submitted__descriptor, &s->arena);
	e->submitted->spec = spec_of(s, mine);
	if (s->numbers.root)
		sch_sim__parents(s->st, s->job, &s->numbers, &s->arena, e->submitted);
	mine->code = sch_admit(s->st, e, &why);
	if (!mine->code) {
		mine->code = fold(s, e, 0, &v, &why);
		close_entry(s);
		int rc = tell(s, SCH_SIM_EVENT, index, NULL);
		if (rc)
			return rc;
	}
	if (mine->code) {
		if (!s->f.refused++)
			*err = why; /* The first refusal is worth a word. */
		return 0;
	}
	mine->id = mine->family = v.job;
	know_id(s, v.job, index);
	for (uint32_t i = index; i == index || i < index + mine->tasks; i++) /* The workload may reuse numbers. */
		if (s->job[i].number)
			mu_map_put_u64(&s->numbers, s->job[i].number, (void *)((uintptr_t)i + 1));
	if (mine->cancel_usec)
		push(s, s->now_usec + mine->cancel_usec, index, CANCEL);
	return 0;
}

/* An act that does not fit is void and counted: a reservation that is not there any more, say. */
static int act(struct sch_sim *s, uint32_t index)
{
	struct sch_verdict v = {0};
	struct mu_err why = {0};
	s->f.acts++;
	if (sch_admit(s->st, s->act[index].event, &why)) {
		s->f.acts_void++;
		return 0;
	}
	s->f.acts_void += fold(s, s->act[index].event, 0, &v, &why) != 0;
	close_entry(s);
	return tell(s, SCH_SIM_EVENT, 0, NULL);
}

static int cancel(struct sch_sim *s, uint32_t index)
{
	const struct sch_job *j = sch__job(s->st, s->job[index].id);
	struct sch_verdict v = {0};
	struct mu_err why = {0};
	if (!j || mu_job_state_ended(j->state))
		return 0;
	Mu__Event *e = sch_sim__event(&s->arena, MU__EVENT__KIND_JOB_SIGNAL, MU_CREDENTIAL_SOCKET);
	e->author = s->job[index].author;
	e->job_signal = mu_message_new(&mu__job_signal__descriptor, &s->arena);
	e->job_signal->job = &s->job[index].id;
	e->job_signal->n_job = 1;
	(void)fold(s, e, 0, &v, &why);
	close_entry(s);
	return tell(s, SCH_SIM_EVENT, index, NULL);
}

/* Every node that still holds something says that the attempt is over: one entry. */
static int end(struct sch_sim *s, uint32_t index, struct mu_err *err)
{
	struct sch_job *j = sch__job(s->st, s->job[index].id);
	struct live *l = &s->live[index];
	uint32_t n = 0, attempt = l->attempt;
	if (!j || !j->run || l->end_usec != s->now_usec || l->paused_usec ||
	    (j->state != JOB_RUNNING && j->state != JOB_COMPLETING))
		return 0;
	int64_t left_usec = s->job[index].run_usec - s->job[index].saved_usec;
	bool over = j->state == JOB_RUNNING &&
		    left_usec > l->end_usec - s->job[index].start_usec - s->job[index].delay_usec;
	uint32_t count = j->run->alloc_count;
	const char **names = mu_arena_alloc(&s->arena, (count + 1) * sizeof(names[0]));
	for (uint32_t i = 0; i < count; i++)
		names[i] = j->run->alloc[i].released
			       ? NULL
			       : mu_arena_strdup(&s->arena, j->run->alloc[i].name->text);
	for (uint32_t i = 0; i < count; i++) {
		struct sch_verdict v = {0};
		Mu__Event *e = sch_sim__event(&s->arena, MU__EVENT__KIND_ATTEMPT_ENDED, MU_CREDENTIAL_NODE_KEY);
		Mu__AttemptEnded *a = e->attempt_ended = mu_message_new(&mu__attempt_ended__descriptor, &s->arena);
		if (!names[i])
			continue;
		SCH_SET(a, job, s->job[index].id);
		SCH_SET(a, attempt, attempt);
		a->node = e->author->node = (char *)names[i];
		SCH_SET(a, batch, i == 0);
		SCH_SET(a, cause, over ? (uint32_t)END_TIME_LIMIT : 0u);
		SCH_SET(a, exit_code, over ? 0 : s->job[index].exit_code);
		SCH_SET(a, released, true);
		if (s->tap && s->tap->amend_end)
			s->tap->amend_end(sch_job(s->st, a->job), s->now_usec, a, &s->arena);
		sch_add_outcome(s->st, e, &s->arena);
		if (fold(s, e, n++, &v, err))
			return mu_fail(err, MU_ECORRUPT,
				       "the completion of job %u was rejected when applied: %s",
				       s->job[index].id, v.text);
		int rc = tell(s, SCH_SIM_EVENT, index, NULL);
		if (rc)
			return rc;
	}
	close_entry(s);
	return 0;
}

/* The batch host reports it, unless the run has ended or was suspended since it was planned. */
static int checkpoint(struct sch_sim *s, uint32_t index, struct mu_err *err)
{
	const struct sch_job *j = sch__job(s->st, s->job[index].id);
	Mu__StepsReported report = MU__STEPS_REPORTED__INIT;
	struct sch_verdict v = {0};
	if (!j || j->state != JOB_RUNNING || next_checkpoint_usec(s, index) != s->now_usec)
		return 0;
	Mu__Event *e = sch_sim__event(&s->arena, MU__EVENT__KIND_STEPS_REPORTED, MU_CREDENTIAL_NODE_KEY);
	s->job[index].checkpoint_usec += s->checkpoint_interval_sec * SCH_USEC;
	SCH_SET(&report, job, j->id);
	SCH_SET(&report, attempt, j->attempt);
	SCH_SET(&report, checkpoint_sec, (uint32_t)(s->job[index].checkpoint_usec / SCH_USEC));
	e->steps_reported = &report;
	e->author->node = mu_arena_strdup(&s->arena, j->run->alloc[0].name->text);
	plan_checkpoint(s, index);
	int rc = fold(s, e, 0, &v, err);
	close_entry(s);
	return rc ? rc : tell(s, SCH_SIM_EVENT, index, NULL);
}

/* All nodes report in one entry. */
static int report_idle(struct sch_sim *s, uint32_t index, struct mu_err *err)
{
	const struct sch_job *j = sch__job(s->st, s->job[index].id);
	Mu__StepsReported report = MU__STEPS_REPORTED__INIT;
	Mu__IdleGpuReport idle;
	int rc = 0;
	if (!j || j->state != JOB_RUNNING)
		return 0;
	int64_t next_usec = sch_sim__idle_report(s->st, j, idle_period(s, index), s->now_usec, &idle);
	if (next_usec)
		push(s, next_usec, index, IDLE);
	if (idle.idle_sec == j->run->alloc[0].idle_gpu_sec && !idle.warned_mark_usec)
		return 0;
	SCH_SET(&report, job, j->id);
	SCH_SET(&report, attempt, j->attempt);
	report.idle_gpus = &idle;
	for (uint32_t i = 0; i < j->run->alloc_count && !rc; i++) {
		Mu__Event *e = sch_sim__event(&s->arena, MU__EVENT__KIND_STEPS_REPORTED, MU_CREDENTIAL_NODE_KEY);
		struct sch_verdict v = {0};
		e->steps_reported = &report;
		e->author->node = j->run->alloc[i].name->text;
		rc = fold(s, e, i, &v, err);
		rc = rc ? rc : tell(s, SCH_SIM_EVENT, index, NULL);
	}
	close_entry(s);
	return rc;
}

static int release(struct sch_sim *s, uint32_t index)
{
	Mu__Event *e = sch_sim__event(&s->arena, MU__EVENT__KIND_JOB_HOLD, MU_CREDENTIAL_SOCKET);
	Mu__JobHold request = MU__JOB_HOLD__INIT;
	struct sch_verdict v = {0};
	struct mu_err why = {0};
	request.job = &s->job[index].id;
	request.n_job = 1;
	SCH_SET(&request, release, true);
	e->job_hold = &request;
	e->author = s->job[index].author;
	(void)fold(s, e, 0, &v, &why); /* A job that cannot be requeued has ended. */
	close_entry(s);
	return tell(s, SCH_SIM_EVENT, index, NULL);
}

static int happen(struct sch_sim *s, const struct moment *m, struct mu_err *err)
{
	switch (m->kind) {
	case ACT:
		return act(s, m->job);
	case SUBMIT:
		return submit(s, m->job, err);
	case CANCEL:
		return cancel(s, m->job);
	case CHECKPOINT:
		return checkpoint(s, m->job, err);
	case IDLE:
		return report_idle(s, m->job, err);
	case RELEASE:
		return release(s, m->job);
	case STALL:
		return stall(s);
	default:
		return end(s, m->job, err);
	}
}

static int tick(struct sch_sim *s, struct mu_err *err)
{
	struct sch_verdict v = {0};
	Mu__Event *e = sch_sim__event(&s->arena, MU__EVENT__KIND_TICK, MU_CREDENTIAL_CONTROLLER);
	e->tick = mu_message_new(&mu__tick__descriptor, &s->arena);
	int rc = fold(s, e, 0, &v, err);
	close_entry(s);
	return rc ? rc : tell(s, SCH_SIM_EVENT, 0, NULL);
}

/* The next thing that happens; *RET_MORE false when nothing will. */
static int step(struct sch_sim *s, uint32_t *idle, uint32_t budget, bool *ret_more, struct mu_err *err)
{
	int64_t due = sch_due_usec(s->st);
	int rc;
	*ret_more = false;
	mu_arena_reset(&s->arena);
	if (due && (!s->heap_count || due <= s->heap[0].usec)) {
		if (!s->heap_count && (!s->st->pending || ++*idle > IDLE_TICKS))
			return 0;
		s->now_usec = due > s->now_usec ? due : s->now_usec;
		rc = tick(s, err);
	} else if (s->heap_count) {
		struct moment m = pop(s);
		s->now_usec = m.usec > s->now_usec ? m.usec : s->now_usec;
		*idle = 0;
		rc = happen(s, &m, err);
		s->f.end_usec = s->now_usec;
	} else {
		return 0;
	}
	*ret_more = true;
	if (!rc)
		rc = settle(s, budget, err);
	return rc ? rc : s->tap_code;
}

void sch_sim_plan(struct sch_sim *s, const struct sch_sim_act *acts, uint32_t count)
{
	s->act = acts;
	s->act_count = count;
}

void sch_sim_assume_checkpoints(struct sch_sim *s, uint32_t interval_sec)
{
	s->checkpoint_interval_sec = interval_sec;
}

void sch_sim_assume_storage(struct sch_sim *s, const struct sch_sim_storage *storage)
{
	s->storage = *storage;
}

static int check_jobs(const struct sch_sim *s, const struct sch_sim_job *jobs, uint32_t count,
		      struct mu_err *err)
{
	for (uint32_t i = 0; i < count; i++)
		if (jobs[i].submit_usec < (i ? jobs[i - 1].submit_usec : s->now_usec))
			return mu_fail(err, MU_EINVAL, "job %u of the workload is not in order of submission",
				       i);
	for (uint32_t i = 0; i < count; i++)
		if (jobs[i].task_of
			? jobs[i].task_of > i || i >= jobs[i].task_of - 1 + jobs[jobs[i].task_of - 1].tasks
			: !!jobs[i].spec->array != !!jobs[i].tasks || jobs[i].tasks > count - i)
			return mu_fail(err, MU_EINVAL,
				       "job %u of the workload is an array but has no entries for its tasks",
				       i);
	return 0;
}

int sch_sim_run(struct sch_sim *s, struct sch_sim_job *jobs, uint32_t count, uint32_t budget,
		const struct sch_sim_watch *watch, struct sch_sim_figures *ret, struct mu_err *err)
{
	struct sch_counts k;
	uint32_t idle = 0;
	bool more = true;
	int rc = check_jobs(s, jobs, count, err);
	if (rc)
		return rc;
	s->job = jobs;
	s->job_count = count;
	s->watch = watch;
	s->live = mu_calloc(count + 1, sizeof(s->live[0]));
	for (uint32_t i = 0; i < count; i++)
		if (jobs[i].number)
			mu_map_put_u64(&s->numbers, jobs[i].number, (void *)((uintptr_t)i + 1));
	for (uint32_t i = count; i-- > 0;)
		if (!jobs[i].task_of)
			push(s, jobs[i].submit_usec, i, SUBMIT);
	for (uint32_t i = 0; i < s->act_count; i++)
		push(s, s->act[i].usec, i, ACT);
	if (count && s->storage.stall_usec)
		push(s, jobs[0].submit_usec + s->storage.stall_after_usec, 0, STALL);
	s->f = (struct sch_sim_figures){.begin_usec = count ? jobs[0].submit_usec : s->now_usec};
	s->held_since_usec = s->now_usec;
	for (uint64_t n = 0; more && !rc; n++) {
		rc = step(s, &idle, budget, &more, err);
		if (n % 1024)
			continue;
		sch_counts(s->st, &k);
		s->f.state_bytes_max =
		    k.state_bytes > s->f.state_bytes_max ? k.state_bytes : s->f.state_bytes_max;
	}
	sch_counts(s->st, &k);
	s->f.cpus = k.cpus_total;
	for (uint32_t i = 0; i < count; i++)
		s->f.never += !jobs[i].code && !jobs[i].start_usec;
	*ret = s->f;
	free(s->live);
	s->live = NULL;
	return rc;
}

/* ---- beginning and end ---- */

static int register_node(struct sch_sim *s, const char *name, struct mu_err *err)
{
	const Mu__NodeRow *row = sch_node(s->st, name);
	Mu__Event *e = sch_sim__event(&s->arena, MU__EVENT__KIND_NODE_REGISTERED, MU_CREDENTIAL_NODE_KEY);
	Mu__NodeRow *n = mu_message_new(&mu__node_row__descriptor, &s->arena);
	if (!row || (row->base_state == NODE_FUTURE))
		return 0;
	e->node_registered = mu_message_new(&mu__node_registered__descriptor, &s->arena);
	e->node_registered->inventory = n;
	n->name = e->author->node = mu_arena_strdup(&s->arena, name);
	SCH_SET(n, cpus, row->cpus);
	SCH_SET(n, sockets, row->sockets);
	SCH_SET(n, cores_per_socket, row->cores_per_socket);
	SCH_SET(n, threads_per_core, row->threads_per_core);
	SCH_SET(n, real_memory_mib, row->real_memory_mib);
	SCH_SET(n, tmp_disk_mib, row->tmp_disk_mib);
	n->n_gres = row->n_gres;
	n->gres = row->gres;
	n->has_boot_id = 1;
	n->boot_id = (ProtobufCBinaryData){.len = 3, .data = (uint8_t *)"sim"};
	return sch_sim_event(s, e, err);
}

int sch_sim_new(const Mu__Config *config, int64_t begin_usec, struct sch_sim **ret, struct mu_err *err)
{
	return sch_sim_new_tapped(config, begin_usec, NULL, ret, err);
}

int sch_sim_new_tapped(const Mu__Config *config, int64_t begin_usec, const struct sch_sim_tap *tap,
		       struct sch_sim **ret, struct mu_err *err)
{
	struct sch_sim *s = mu_calloc(1, sizeof(*s));
	s->tap = tap;
	s->st = sch_state_new();
	s->st->imagined = true;
	s->now_usec = begin_usec;
	Mu__Event *e = sch_sim__event(&s->arena, MU__EVENT__KIND_FOUNDED, MU_CREDENTIAL_CONTROLLER);
	Mu__Founded *f = e->founded = mu_message_new(&mu__founded__descriptor, &s->arena);
	f->config = (Mu__Config *)config;
	f->name = config->cluster_name;
	f->has_cluster_id = 1;
	f->cluster_id = (ProtobufCBinaryData){strlen(GENERATED_CLUSTER_ID), (uint8_t *)GENERATED_CLUSTER_ID};
	SCH_SET(f, level, MU_LEVEL);
	int rc = sch_sim_event(s, e, err);
	for (size_t i = 0; i < config->n_node && !rc; i++) {
		rc = register_node(s, config->node[i]->name, err);
		mu_arena_reset(&s->arena);
	}
	if (rc) {
		sch_sim_free(s);
		return rc;
	}
	*ret = s;
	return 0;
}

struct sch_sim *sch_sim_free(struct sch_sim *s)
{
	if (!s)
		return NULL;
	sch_state_free(s->st);
	sch_changes_free(&s->changes);
	mu_arena_free(&s->arena);
	mu_arena_free(&s->slice);
	mu_buf_free(&s->buf);
	mu_buf_free(&s->tapped);
	mu_map_clear(&s->numbers);
	free(s->part_end);
	free(s->heap);
	mu_map_clear(&s->by_id);
	free(s->live);
	free(s);
	return NULL;
}

void sch_sim_digest_on_demand(struct sch_sim *s)
{
	sch_digest_on_demand(s->st);
}

void sch_sim_replace_state(struct sch_sim *s, struct sch_state *st)
{
	sch_state_free(s->st);
	s->st = st;
	st->imagined = true;
}

const struct sch_state *sch_sim_state(const struct sch_sim *s)
{
	return s->st;
}
