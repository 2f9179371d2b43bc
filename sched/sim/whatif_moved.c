/* sched/sim/whatif_moved.c: attempts that the other history begins at another moment or elsewhere, and what
 * becomes of jobs: see whatif.h. */
#include "proto/base/alloc.h"
#include "sched/sim/whatif_int.h"
#include "proto/base/credential.h"
#include "proto/base/min_max.h"
#include "proto/schema/message_new.h"
#include "proto/value/run_cause.h"
#include "sched/needs/shape.h"
#include "sched/sim/whatif_lockstep.h"
#include "sched/sim/whatif_work.h"
#include "sched/state/array.h"

/* ---- the heap ---- */

static bool before(const struct whatif_due *a, const struct whatif_due *b)
{
	return a->usec != b->usec ? a->usec < b->usec : a->serial < b->serial;
}

static void push(struct sch_whatif *w, struct whatif_due due)
{
	w->heap = mu_array_room(w->heap, w->heap_count, &w->heap_cap, sizeof(w->heap[0]));
	due.serial = ++w->serial;
	size_t i = w->heap_count++;
	for (; i && before(&due, &w->heap[(i - 1) / 2]); i = (i - 1) / 2)
		w->heap[i] = w->heap[(i - 1) / 2];
	w->heap[i] = due;
}

static struct whatif_due pop(struct sch_whatif *w)
{
	struct whatif_due top = w->heap[0], last = w->heap[--w->heap_count];
	size_t i = 0, child;
	while ((child = 2 * i + 1) < w->heap_count) {
		if (child + 1 < w->heap_count && before(&w->heap[child + 1], &w->heap[child]))
			child++;
		if (!before(&w->heap[child], &last))
			break;
		w->heap[i] = w->heap[child];
		i = child;
	}
	w->heap[i] = last;
	return top;
}

/* ---- an attempt begins ---- */

/* The number that J's run ATTEMPT has in the real history. */
static uint32_t real_attempt(const struct whatif_tale *t, const struct sch_job *j, uint32_t attempt)
{
	return attempt ? attempt - j->run_base + t->run_base : 0;
}

static bool as_it_was(const struct whatif_attempt *a, const struct sch_job *j)
{
	bool same = a && a->start_usec == j->start_usec && a->node_count == j->run->alloc_count;
	for (uint32_t i = 0; same && i < a->node_count; i++)
		same = strcmp(a->node[i], j->run->alloc[i].name->text) == 0;
	return same;
}

/* How long the job ran where nothing cut it short; 0: nobody knows. */
static int64_t run_of(const struct whatif_tale *t)
{
	int64_t run = 0;
	for (const struct whatif_attempt *a = t->attempt; a; a = a->next)
		run = a->run_usec ? a->run_usec : run;
	return run;
}

static void plan_checkpoints(struct sch_whatif *w, struct whatif_due due, const struct sch_job *j)
{
	const struct whatif_progress *from = &due.tale->progress;

	for (const struct whatif_checkpoint *c = due.tale->checkpoint; c; c = c->earlier) {
		int64_t ran_usec = c->at.saved_usec - from->saved_usec;

		if (c->at.stage != from->stage || ran_usec / SCH_USEC <= j->run->checkpoint_sec)
			continue;
		due.checkpoint_sec = (uint32_t)(ran_usec / SCH_USEC);
		due.usec = sch__run_since(j) + ran_usec + 1; /* A report comes after what is due at that very time. */
		push(w, due);
	}
}

/* What is still to come of it; anew each time that it goes on after it stood still. */
static void plan(struct sch_whatif *w, struct whatif_tale *t, const struct sch_job *j, bool anew)
{
	whatif__hear_out(w, t);
	struct whatif_attempt *last = whatif__last_of_stage(t);
	struct whatif_due due = {.tale = t, .generation = t->generation, .attempt = j->attempt, .of = last};
	int64_t since_usec = sch__run_since(j), limit = j->time_limit_sec >= 0 ? j->time_limit_sec * SCH_USEC : 0;
	w->f.moved += !anew;
	t->has_own_progress = true;
	plan_checkpoints(w, due, j);
	if (last) {
		int64_t extra_usec = whatif__extra_usec(t, last, limit, w->change->seed);
		for (const struct whatif_said *s = last->said; s; s = s->next) {
			bool is_request = s->node == UINT32_MAX;
			due.said = s;
			due.usec = since_usec + MU_MAX(s->offset_usec + extra_usec, 0);
			if (!anew || !is_request || due.usec >= w->now_usec)
				push(w, due);
		}
		return;
	}
	int64_t run = run_of(t);
	w->f.assumed += !anew;
	if (run)
		run = MU_MAX(run - t->progress.saved_usec, 1);
	if (limit && (!run || run > limit)) {
		run = limit;
		due.cause = END_TIME_LIMIT;
	}
	if (!run) {
		w->f.endless += !anew;
		return;
	}
	due.usec = since_usec + (due.cause == END_TIME_LIMIT ? run : sch_whatif_perturb(w->change->seed, &t->job, run));
	push(w, due);
}

/* It was cut short on the node that stays here. */
static bool goes_on(const struct sch_whatif *w, const struct whatif_attempt *a)
{
	for (uint32_t i = 0; w->change->alive && !a->run_usec && i < a->node_count; i++)
		if (strcmp(a->node[i], w->change->alive) == 0)
			return true;
	return false;
}

static void began(struct sch_whatif *w, struct whatif_tale *t, const struct sch_job *j)
{
	t->generation++;
	if (!as_it_was(whatif__attempt(t, real_attempt(t, j, j->attempt)), j) || w->change->alive)
		whatif__hear_out(w, t); /* It may begin at this very moment. */
	struct whatif_attempt *of = whatif__attempt(t, real_attempt(t, j, j->attempt));
	if (!t->has_own_progress)
		whatif__take_recorded_progress(t, of);
	if (as_it_was(of, j) && !goes_on(w, of) && !w->change->seed && of->from.stage == t->progress.stage &&
	    of->from.saved_usec == t->progress.saved_usec) {
		of->told = WHATIF_SAME;
		t->has_own_progress = false;
		return;
	}
	if (of)
		of->told = WHATIF_MOVED;
	plan(w, t, j, false);
}

/* Of the run of J that has just ended in the other history. */
static bool ends_as_recorded(struct whatif_tale *t, const struct sch_job *j)
{
	const struct whatif_attempt *of = whatif__attempt(t, real_attempt(t, j, j->attempt));

	return of && of->told == WHATIF_SAME && !t->real.attempt && t->job.real.end_usec == t->job.other.end_usec;
}

/* How much of its work the run of J, which has just ended, has saved. */
static int64_t saved_by_run(const struct sch_whatif *w, struct whatif_tale *t, const struct sch_job *j, bool other)
{
	int64_t reported_usec = j->run->checkpoint_sec * SCH_USEC, end_usec = t->job.other.end_usec;

	if (!other)
		return reported_usec;
	if (t->saves_when_preempted && t->other.was_preempted && !ends_as_recorded(t, j))
		return end_usec - sch__run_since(j);
	return MU_MAX(reported_usec, whatif__checkpoint_sec(w, j, end_usec) * SCH_USEC);
}

/* Its run has ended. If the core has ended it, as it did not do in reality at that moment, its nodes obey at once. */
static void left(struct sch_whatif *w, struct whatif_tale *t, const struct sch_job *j)
{
	struct whatif_attempt *of = whatif__attempt(t, real_attempt(t, j, j->attempt));
	if (w->firing && w->firing->tale == t) {
		t->progress = (struct whatif_progress){.stage = t->progress.stage + 1};
		return;
	}
	if (!j->run)
		return;
	t->progress.saved_usec += saved_by_run(w, t, j, true);
	if (ends_as_recorded(t, j))
		return;
	t->has_own_progress = true;
	if (of)
		of->told = WHATIF_MOVED;
	t->generation++;
	push(w, (struct whatif_due){.usec = w->now_usec,
				    .tale = t,
				    .of = of,
				    .generation = t->generation,
				    .attempt = j->attempt,
				    .cause = END_CANCEL});
}

/* ---- what becomes of jobs ---- */

static uint64_t within(const struct sch_whatif *w, int64_t from, int64_t until)
{
	from = from > w->from_usec ? from : w->from_usec;
	until = until < w->to_usec ? until : w->to_usec;
	return until > from && !w->counted ? (uint64_t)(until - from) : 0;
}

static void count_run(struct sch_whatif *w, struct whatif_tale *t, bool other, int64_t until_usec)
{
	struct whatif_now *now = other ? &t->other : &t->real;
	uint64_t usec = now->attempt && !now->still ? within(w, now->since_usec, until_usec) : 0;

	(other ? &w->f.other : &w->f.real)->busy_cpu_usec += now->cpus * usec;
	(other ? &t->job.other : &t->job.real)->ran_usec += usec;
	now->since_usec = until_usec;
}

/* The run of J has ended, and is counted. */
static void count_loss(const struct sch_whatif *w, struct whatif_tale *t, const struct sch_job *j, bool other)
{
	struct whatif_now *now = other ? &t->other : &t->real;
	struct sch_whatif_life *life = other ? &t->job.other : &t->job.real;
	uint32_t state = mu_job_state_ended(j->state) ? j->state : j->end_state;

	now->was_preempted = j->run && mu_run_end_state(state, j->run->preempt_end_usec) == JOB_PREEMPTED;
	if (!now->was_preempted)
		return;
	int64_t saved_usec = saved_by_run(w, t, j, other);
	uint64_t lost_usec = life->ran_usec - now->ran_before_usec;

	if (saved_usec)
		lost_usec = MU_MIN(lost_usec, within(w, sch__run_since(j) + saved_usec, life->end_usec));
	life->preemptions += !j->het_offset;
	life->lost_usec += lost_usec;
}

/* When both histories have had the entry: whatif__after_pauses. */
static void compare_later(struct sch_whatif *w, struct whatif_tale *t)
{
	if (t->paused)
		return;
	t->next_paused = w->paused;
	w->paused = t;
	t->paused = true;
}

/* Suspended, or going on: a moved attempt has the rest of its run still before it. */
static void pause(struct sch_whatif *w, struct whatif_tale *t, const struct sch_job *j, bool other)
{
	struct whatif_now *now = other ? &t->other : &t->real;
	struct whatif_attempt *of = whatif__attempt(t, real_attempt(t, j, j->attempt));
	if (now->still == (j->state == JOB_SUSPENDED))
		return;
	count_run(w, t, other, w->now_usec);
	now->still = !now->still;
	if (of && of->told != WHATIF_MOVED) {
		compare_later(w, t);
	} else if (other && !now->still) {
		t->generation++;
		plan(w, t, j, true);
	}
}

/* Who is held, or waits for what can never be, is waited for by nobody. */
static bool hopes(const struct sch_job *j)
{
	return j->priority && j->reason != REASON_DependencyNeverSatisfied && j->reason != REASON_Service;
}

static void wait_or_not(struct sch_whatif *w, struct whatif_tale *t, bool waits, bool other)
{
	struct whatif_now *now = other ? &t->other : &t->real;
	if (t->in_period && waits != now->waits)
		w->waiting += waits ? 1u : (uint32_t)-1;
	now->waits = waits;
}

static uint32_t gpus_of(const struct sch_job *j)
{
	uint32_t gpus = 0;
	for (uint32_t i = 0; i < j->run->alloc_count; i++)
		for (uint32_t k = 0; k < j->run->alloc[i].got_count; k++)
			if (strcmp(j->run->alloc[i].got[k].name->text, "gpu") == 0)
				gpus += (uint32_t)j->run->alloc[i].got[k].count;
	return gpus;
}

static void note_phase(struct sch_whatif *w, struct whatif_tale *t, const struct sch_job *j, bool other)
{
	struct sch_whatif_phase phase = {.from_usec = w->now_usec, .state = j->state};

	if (!t->in_period)
		return;
	if (j->state == JOB_RUNNING) {
		phase.cpus = j->cpus_total;
		phase.gpus = gpus_of(j);
	}
	sch_whatif_phase_add(other ? &t->job.other.phases : &t->job.real.phases, t->job.submit_usec, phase, &w->keep);
}

/* J has not started. Until it does in one history, its size is what it requests. */
static void note_wait(struct whatif_tale *t, const struct sch_job *j, bool other)
{
	struct sch_whatif_life *life = other ? &t->job.other : &t->job.real;
	bool eligible = hopes(j) && j->eligible_usec && j->reason != REASON_Dependency;

	life->state = j->state;
	if (mu_job_state_ended(j->state))
		life->end_usec = j->end_usec;
	if (j->state == JOB_PENDING || !life->exists)
		life->ready_usec = eligible ? j->eligible_usec : 0;
	if (life->ready_usec && life->ready_usec < j->submit_usec)
		life->ready_usec = j->submit_usec;
	life->exists = true;
	if (!other && j->array) /* A task may have got another ID in the other history first. */
		t->job.id = j->id;
	if (t->job.cpus)
		return;
	struct mu_request request = j->shape ? sch__shape_request(j->shape) : (struct mu_request){0};

	request.nodes = t->job.nodes = j->nodes_estimate ? j->nodes_estimate : j->nodes_min;
	if (j->shape && j->shape->grows)
		request.tasks = request.nodes * (j->shape->tasks_per_node ? j->shape->tasks_per_node : 1);
	uint64_t cpus = mu_request_cpus(&request);

	t->job.cpus = cpus > j->cpus_total && cpus <= UINT32_MAX ? (uint32_t)cpus : j->cpus_total;
	t->job.gpus = j->shape ? (uint32_t)mu_request_gpus(&request) : 0;
	t->job.limit_sec = j->time_limit_sec;
}

/* Tasks that share the record J count one by one, as they do in a history in which they start. */
static void note_tasks(struct sch_whatif *w, const struct sch_job *j, bool other)
{
	struct sch_job task = *j;

	if (!whatif__whole(w, j, other)->in_period)
		return;
	for (uint32_t n = mu_runs_next(j->tasks, 0); n != UINT32_MAX; n = mu_runs_next(j->tasks, n + 1)) {
		task.task = mu_tasks_index(&j->array->tasks, n);
		note_wait(whatif__tale(w, &task, other), &task, other);
		note_phase(w, whatif__tale(w, &task, other), &task, other);
	}
}

void sch_whatif_stop(struct sch_whatif *w)
{
	uint64_t id = 0;

	whatif__count_up(w);
	w->f.horizon_usec = w->now_usec;
	for (int other = 0; other < 2; other++) {
		const struct sch_state *st = other ? w->b : w->a;

		for (const struct sch_job *j = sch__job_from(st, 0, &id); j; j = sch__job_from(st, id + 1, &id))
			if (j->tasks && j->state == JOB_PENDING)
				note_tasks(w, j, other);
	}
}

static void stand(struct sch_whatif *w, struct whatif_tale *t, const struct sch_job *j, bool other)
{
	struct whatif_now *now = other ? &t->other : &t->real;
	struct sch_whatif_life *life = other ? &t->job.other : &t->job.real;
	struct sch_whatif_side *side = other ? &w->f.other : &w->f.real;
	bool runs = j->state == JOB_RUNNING || j->state == JOB_SUSPENDED;
	life->state = j->state;
	note_phase(w, t, j, other);
	if (!life->starts)
		note_wait(t, j, other);
	wait_or_not(w, t, j->state == JOB_PENDING && hopes(j), other);
	if (now->attempt && (!runs || now->attempt != j->attempt)) {
		life->end_usec = j->end_usec ? j->end_usec : w->now_usec;
		count_run(w, t, other, life->end_usec);
		count_loss(w, t, j, other);
		now->attempt = 0;
		now->still = false;
		if (other)
			left(w, t, j);
		else if (j->end_state == JOB_PREEMPTED)
			compare_later(w, t);
	}
	if (runs && now->attempt && now->cpus != j->cpus_total) { /* It gave nodes back. */
		count_run(w, t, other, w->now_usec);
		now->cpus = j->cpus_total;
	}
	if (runs && now->attempt)
		pause(w, t, j, other);
	if (!runs || now->attempt)
		return;
	if (now->was_preempted && !j->het_offset)
		mu_resume_times_add(&life->resumed, mu_resume_time(life->end_usec, j->start_usec));
	now->was_preempted = false;
	now->ran_before_usec = life->ran_usec;
	now->attempt = j->attempt;
	now->cpus = j->cpus_total;
	now->since_usec = life->last_usec = j->start_usec;
	life->starts++;
	side->starts++;
	t->job.cpus = j->cpus_total;
	t->job.nodes = j->run->alloc_count;
	t->job.limit_sec = j->time_limit_sec;
	t->job.gpus = gpus_of(j);
	if (!life->start_usec) {
		life->start_usec = j->start_usec;
		life->start_pos = j->run->start_pos;
		life->ready_usec = j->eligible_usec > j->submit_usec ? j->eligible_usec : j->submit_usec;
	}
	if (other)
		began(w, t, j);
}

void whatif__first_sight(struct sch_whatif *w, const struct sch_job *j)
{
	if (j->array) {
		wait_or_not(w, whatif__whole(w, j, false), j->array->waiting && hopes(j), false);
		wait_or_not(w, whatif__whole(w, j, false), j->array->waiting && hopes(j), true);
	}
	if (j->tasks || j->is_node_test)
		return;
	struct whatif_tale *t = whatif__tale(w, j, false);
	if (j->state == JOB_RUNNING || j->state == JOB_SUSPENDED) {
		t->job.real.start_usec = t->job.real.last_usec = j->start_usec;
		t->job.real.start_pos = j->run->start_pos;
		t->job.real.ready_usec = j->submit_usec;
		t->job.real.starts = 1;
		t->real = (struct whatif_now){.attempt = j->attempt,
					      .cpus = j->cpus_total,
					      .since_usec = w->now_usec,
					      .still = j->state == JOB_SUSPENDED};
	}
	t->real.waits = j->state == JOB_PENDING && hopes(j);
	t->job.real.state = j->state;
	if (t->in_period && t->real.waits)
		w->waiting += 2;
	t->job.other = t->job.real;
	t->other = t->real;
}

void whatif__under_way(struct sch_whatif *w)
{
	uint64_t id = 0;
	for (const struct sch_job *j = sch__job_from(w->b, 0, &id); j;
	     j = sch__job_from(w->b, id + 1, &id)) {
		struct whatif_tale *t = j->tasks || j->is_node_test || (j->state != JOB_RUNNING && j->state != JOB_SUSPENDED)
					    ? NULL
					    : whatif__tale(w, j, true);
		struct whatif_attempt *of = t ? whatif__attempt(t, real_attempt(t, j, j->attempt)) : NULL;
		if (of && w->change->alive)
			whatif__hear_out(w, t);
		if (of && goes_on(w, of)) {
			of->told = WHATIF_MOVED;
			plan(w, t, j, false);
		}
	}
}

void whatif__observe(struct sch_whatif *w, bool other)
{
	struct sch_state *st = other ? w->b : w->a;
	bool capacity = false;
	for (size_t i = 0; i < w->changes.count; i++) {
		const struct sch_change *c = &w->changes.v[i];
		capacity = capacity || c->key.kind == SCH_ROW_CONFIG || c->key.kind == SCH_ROW_PARTITION;
		if (c->key.kind != SCH_ROW_JOB || c->gone)
			continue;
		const struct sch_job *j = sch__job(st, mu_get_be32(c->key.bytes));
		if (j && j->is_node_test)
			continue;
		if (j && j->array)
			wait_or_not(w, whatif__whole(w, j, other), j->array->waiting && hopes(j), other);
		if (j && !j->tasks)
			stand(w, whatif__tale(w, j, other), j, other);
		else if (j && mu_job_state_ended(j->state))
			note_tasks(w, j, other);
	}
	if (capacity)
		whatif__capacity(w);
}

static uint64_t cpus_of(const struct sch_state *st)
{
	uint64_t cpus = 0;
	for (uint32_t i = 0; i < st->node_count; i++)
		if (st->node[i]->row->base_state != NODE_FUTURE)
			cpus += st->node[i]->row->cpus;
	return cpus;
}

void whatif__capacity(struct sch_whatif *w)
{
	uint64_t span = within(w, w->cpus_from_usec, w->now_usec);
	w->f.real.cpu_usec += w->cpus_a * span;
	w->f.other.cpu_usec += w->cpus_b * span;
	w->cpus_from_usec = w->now_usec;
	w->cpus_a = cpus_of(w->a);
	w->cpus_b = cpus_of(w->b);
}

void whatif__count_up(struct sch_whatif *w)
{
	const uint8_t *key = NULL;
	size_t len = 0;
	if (w->counted)
		return;
	for (struct whatif_tale *t; (t = mu_map_seek(&w->tales, key, len, key != NULL, &key, &len));) {
		count_run(w, t, false, w->now_usec);
		count_run(w, t, true, w->now_usec);
	}
	whatif__capacity(w);
	w->counted = true;
}

/* ---- what was said of it comes now ---- */

static Mu__Event *ended_on(struct sch_whatif *w, const struct sch_job *j, const struct whatif_due *due,
			   uint32_t i)
{
	Mu__Event *e = sch_sim__event(&w->event, MU__EVENT__KIND_ATTEMPT_ENDED, MU_CREDENTIAL_NODE_KEY);
	Mu__AttemptEnded *a = e->attempt_ended = mu_message_new(&mu__attempt_ended__descriptor, &w->event);
	SCH_SET(a, job, j->id);
	SCH_SET(a, attempt, due->attempt);
	a->node = e->author->node = mu_arena_strdup(&w->event, j->run->alloc[i].name->text);
	SCH_SET(a, batch, i == 0);
	SCH_SET(a, cause, due->cause);
	SCH_SET(a, released, true);
	return e;
}

/* All that holds something of the attempt, from node FIRST on, lets go of it. */
static size_t all_end(struct sch_whatif *w, const struct sch_job *j, const struct whatif_due *due,
		      uint32_t first, Mu__Event **ret)
{
	size_t count = 0;
	for (uint32_t i = first; i < j->run->alloc_count; i++)
		if (!j->run->alloc[i].released && !j->run->alloc[i].lost)
			ret[count++] = ended_on(w, j, due, i);
	return count;
}

/* Gives the number of events in RET, which has a place for each node and one more. */
static size_t said_now(struct sch_whatif *w, const struct sch_job *j, const struct whatif_due *due,
		       Mu__Event **ret)
{
	const struct whatif_said *s = due->said;
	Mu__Event *e = whatif__open(s->bytes, s->len, &w->event);
	size_t count = 0;
	if (!e)
		return 0;
	ret[count++] = e;
	if (e->kind_case == MU__EVENT__KIND_ATTEMPT_ENDED) {
		Mu__AttemptEnded *a = e->attempt_ended;
		if (s->node >= j->run->alloc_count)
			return 0;
		a->job = j->id;
		a->attempt = due->attempt;
		a->drain = NULL; /* What a node is fit for does not move with a job. */
		a->node = e->author->node = mu_arena_strdup(&w->event, j->run->alloc[s->node].name->text);
		if (a->batch)
			count += all_end(w, j, due, due->of->node_count, ret + count);
		return count;
	}
	e->request = NULL;
	uint32_t *id = mu_arena_dup(&w->event, &j->id, sizeof(j->id));
	if (e->kind_case == MU__EVENT__KIND_JOB_SIGNAL) {
		e->job_signal->job = id;
		e->job_signal->n_job = 1;
		e->job_signal->n_some = 0;
	} else if (e->kind_case == MU__EVENT__KIND_JOB_REQUEUE) {
		e->job_requeue->job = id;
		e->job_requeue->n_job = 1;
		e->job_requeue->n_some = 0;
	} else if (e->kind_case == MU__EVENT__KIND_JOB_UPDATE) {
		e->job_update->job = j->id;
	}
	return count;
}

static const struct sch_job *job_of(struct sch_whatif *w, const struct whatif_tale *t)
{
	uint32_t family = t->job.array ? t->job.array : t->job.id;
	family = whatif__family_of(w, family);
	if (!t->job.array)
		return sch__job(w->b, family);
	const struct sch_array *a = sch__array(w->b, family);
	return a ? sch__array_task(w->b, a, t->job.task) : NULL;
}

/* An attempt that stands still in one history only, or gave way in the recorded one only, parts from the
 * recorded one there. */
void whatif__after_pauses(struct sch_whatif *w)
{
	struct whatif_tale *t = w->paused;
	for (w->paused = NULL; t; t = t->next_paused) {
		const struct sch_job *j = job_of(w, t);
		uint32_t attempt = j ? real_attempt(t, j, t->other.attempt) : 0;
		struct whatif_attempt *of = whatif__attempt(t, attempt);
		t->paused = false;
		if (!j || !j->run || !of || of->told != WHATIF_SAME)
			continue;
		bool spared = !t->real.attempt;
		if (!spared && (t->real.attempt != attempt || t->real.still == t->other.still))
			continue;
		of->told = WHATIF_MOVED;
		t->generation++;
		w->f.moved++;
		w->f.assumed += spared;
		if (!t->other.still)
			plan(w, t, j, true);
	}
}

static int report_checkpoint(struct sch_whatif *w, const struct sch_job *j, uint32_t sec, struct mu_err *err)
{
	Mu__Event *e = sch_sim__event(&w->event, MU__EVENT__KIND_STEPS_REPORTED, MU_CREDENTIAL_NODE_KEY);

	e->steps_reported = mu_message_new(&mu__steps_reported__descriptor, &w->event);
	SCH_SET(e->steps_reported, job, j->id);
	SCH_SET(e->steps_reported, attempt, j->attempt);
	SCH_SET(e->steps_reported, checkpoint_sec, sec);
	e->author->node = mu_arena_strdup(&w->event, j->run->alloc[0].name->text);
	whatif__leave_lockstep(w);
	return whatif__own_entry(w, &e, 1, err);
}

static int fire(struct sch_whatif *w, const struct whatif_due *due, struct mu_err *err)
{
	const struct sch_job *j = job_of(w, due->tale);
	if (due->generation != due->tale->generation || !j || j->tasks || !j->run ||
	    j->attempt != due->attempt || (j->state != JOB_RUNNING && j->state != JOB_COMPLETING))
		return 0;
	mu_arena_reset(&w->event);
	if (due->checkpoint_sec)
		return j->state == JOB_RUNNING ? report_checkpoint(w, j, due->checkpoint_sec, err) : 0;
	Mu__Event **e = mu_arena_alloc(&w->event, (j->run->alloc_count + 2) * sizeof(e[0]));
	size_t count = due->said ? said_now(w, j, due, e) : all_end(w, j, due, 0, e);
	if (!count)
		return 0;
	whatif__leave_lockstep(w);
	w->firing = due;
	int rc = whatif__own_entry(w, e, count, err);
	w->firing = NULL;
	return rc;
}

static int tick(struct sch_whatif *w, struct mu_err *err)
{
	mu_arena_reset(&w->event);
	Mu__Event *e = sch_sim__event(&w->event, MU__EVENT__KIND_TICK, MU_CREDENTIAL_CONTROLLER);
	e->tick = mu_message_new(&mu__tick__descriptor, &w->event);
	return whatif__own_entry(w, &e, 1, err);
}

int whatif__fire_next(struct sch_whatif *w, int64_t until_usec, bool *ret_fired, struct mu_err *err)
{
	int64_t due = sch_founded(w->b) ? sch_due_usec(w->b) : 0;
	*ret_fired = false;
	if (!whatif__different(w))
		return 0;
	if (due && due <= w->b->cluster->last_tick_usec)
		due = 0;
	if (due && w->lockstep && sch_due_usec(w->a) && sch_due_usec(w->a) <= due)
		due = 0;
	/* Recorded ticks come a little late, and none between a pass and its commit: they do here, too. */
	if (due && (w->decided_ready || due > until_usec - WHATIF_NEAR_USEC))
		due = 0;
	if (w->heap_count && w->heap[0].usec <= until_usec && (!due || w->heap[0].usec <= due)) {
		struct whatif_due d = pop(w);
		*ret_fired = true;
		w->now_usec = d.usec > w->now_usec ? d.usec : w->now_usec;
		return fire(w, &d, err);
	}
	if (!due)
		return 0;
	*ret_fired = true;
	w->now_usec = due > w->now_usec ? due : w->now_usec;
	return tick(w, err);
}

int whatif__fire_until(struct sch_whatif *w, int64_t usec, struct mu_err *err)
{
	bool fired = true;
	int rc = 0;
	while (fired && !rc)
		rc = whatif__fire_next(w, usec, &fired, err);
	return rc;
}
