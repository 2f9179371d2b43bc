/* sched/sim/whatif_learn.c: what was said of each attempt, and how long after its start: see whatif.h. */
#include "proto/base/alloc.h"
#include "proto/value/run_cause.h"
#include "sched/sim/whatif_work.h"
#include "sched/state/array.h"
#include "sched/state/checkpoint.h"
#include "sched/state/het_lookup.h"

/* Slices recorded before the budget was: all of them had this. */
enum { BUDGET_BEFORE = 400000 };

static void spoken_key(uint8_t key[16], uint64_t pos, uint32_t n, uint32_t job)
{
	mu_put_be64(key, pos);
	mu_put_be32(key + 8, n);
	mu_put_be32(key + 12, job);
}

struct whatif_attempt *whatif__spoken_to(struct sch_whatif *w, uint64_t pos, uint32_t n, uint32_t job)
{
	uint8_t key[16];
	spoken_key(key, pos, n, job);
	return mu_map_get(&w->said, key, sizeof(key));
}

static void attempt_began(struct sch_whatif *w, const struct sch_job *j)
{
	struct whatif_tale *t = whatif__tale(w, j, false);
	struct whatif_attempt *a = mu_arena_alloc(&w->keep, sizeof(*a));
	for (const struct whatif_attempt *earlier = t->attempt; earlier; earlier = earlier->next)
		a->from = whatif__progress_after(earlier);
	a->checkpoint_usec = j->run->checkpoint_sec * SCH_USEC;
	a->number = j->attempt;
	t->run_base = j->run_base;
	a->start_usec = j->start_usec;
	a->node_count = j->run->alloc_count;
	a->node = mu_arena_alloc(&w->keep, (a->node_count + 1) * sizeof(a->node[0]));
	for (uint32_t i = 0; i < a->node_count; i++)
		a->node[i] = mu_arena_strdup(&w->keep, j->run->alloc[i].name->text);
	a->said_tail = &a->said;
	if (!t->tail)
		t->tail = &t->attempt;
	*t->tail = a;
	t->tail = &a->next;
	mu_map_put_u64(&w->reals, j->id, t);
}

/* How long A had run by then: the time that it stood still does not count. J is its job. */
static int64_t worked(const struct whatif_attempt *a, const struct sch_job *j, const struct sch_at *at)
{
	bool its = j && j->run && j->attempt == a->number;
	return at->time_usec - a->start_usec - (its ? j->run->suspended_usec : 0);
}

static void say(struct sch_whatif *w, struct whatif_attempt *a, int64_t offset_usec, const struct sch_at *at,
		uint32_t node, const Mu__Event *e)
{
	struct mu_buf bytes = {0};
	mu_pb_pack(&e->base, &bytes);
	struct whatif_said *s = mu_arena_alloc(&w->keep, sizeof(*s) + bytes.len);
	*s = (struct whatif_said){
	    .offset_usec = offset_usec, .node = node, .pos = at->pos, .n = at->n, .len = (uint32_t)bytes.len};
	memcpy(s->bytes, bytes.data, bytes.len);
	*a->said_tail = s;
	a->said_tail = &s->next;
	mu_buf_free(&bytes);
}

/* A checkpoint that a preemption has prompted belongs to that, and not to a place in the job's work. */
static void note_checkpoint(struct sch_whatif *w, const struct sch_state *st, uint32_t id)
{
	const struct sch_job *named = sch__job(st, id);

	for (uint32_t k = 0; named && k < sch__het_size(named); k++) {
		const struct sch_job *j = sch__het_part(st, named, k);
		struct whatif_tale *t = j && j->run ? mu_map_get_u64(&w->reals, j->id) : NULL;
		struct whatif_attempt *a = t ? whatif__attempt(t, j->attempt) : NULL;

		if (!a || j->run->checkpoint_sec * SCH_USEC <= a->checkpoint_usec)
			continue;
		a->checkpoint_usec = j->run->checkpoint_sec * SCH_USEC;
		if (j->run->preempt_usec && sch__work_unsaved_since(j) + SCH_USEC > j->run->preempt_usec &&
		    j->run->preempt_how != SCH_PREEMPT_SUSPEND) {
			t->saves_when_preempted = true;
			continue;
		}
		struct whatif_checkpoint checkpoint = {t->checkpoint, {a->from.stage, a->from.saved_usec + a->checkpoint_usec}};

		t->checkpoint = mu_arena_dup(&w->keep, &checkpoint, sizeof(checkpoint));
	}
}

/* ST is the state before the event. The controllers store why a run ends before its nodes report that, and a node need not
 * repeat the cause. */
static void note_stored_cause(struct sch_whatif *w, const struct sch_state *st, const Mu__AttemptEnded *report)
{
	struct whatif_tale *t = mu_map_get_u64(&w->reals, report->job);
	struct whatif_attempt *a = t ? whatif__attempt(t, report->attempt) : NULL;
	const struct sch_job *j = sch__job(st, report->job);

	if (a && j && j->run && j->attempt == report->attempt && j->state == JOB_COMPLETING)
		a->stored_state = mu_run_end_state(j->end_state, j->run->preempt_end_usec);
}

/* A node's word. An attempt that was cut short by what may not be so elsewhere says nothing of how long it
 * would have run. */
static void node_spoke(struct sch_whatif *w, const struct sch_state *st, const struct sch_at *at,
		       Mu__Event *e)
{
	Mu__AttemptEnded *x = e->attempt_ended;
	struct whatif_tale *t = mu_map_get_u64(&w->reals, x->job);
	struct whatif_attempt *a = t ? whatif__attempt(t, x->attempt) : NULL;
	const struct sch_job *j = sch__job(st, x->job);
	uint32_t node = 0;
	if (!a)
		return;
	while (node < a->node_count && strcmp(a->node[node], x->node) != 0)
		node++;
	/* A script that ended before its node knew the cause has not finished its work. */
	if (x->outcome && x->outcome->batch_state == JOB_TIMEOUT)
		SCH_SET(x, cause, END_TIME_LIMIT);
	if (x->outcome && x->outcome->batch_state == JOB_PREEMPTED)
		SCH_SET(x, cause, END_PREEMPT);
	bool cut = x->cause == END_NODE_FAIL || x->cause == END_NO_SUCH_ATTEMPT || x->cause == END_PREEMPT ||
		   x->cause == END_DEADLINE || a->stored_state == JOB_PREEMPTED ||
		   a->stored_state == JOB_NODE_FAIL || a->stored_state == JOB_DEADLINE ||
		   (j && j->attempt == x->attempt &&
		    (j->end_state == JOB_NODE_FAIL || j->end_state == JOB_DEADLINE));
	int64_t run_usec = worked(a, j, at);
	if (x->batch && !cut) {
		a->run_usec = run_usec ? run_usec : 1;
		a->timed_out = x->cause == END_TIME_LIMIT || a->stored_state == JOB_TIMEOUT;
	}
	note_checkpoint(w, st, x->job);
	x->n_step = 0; /* Steps weigh nothing. */
	say(w, a, run_usec, at, node, e);
}

/* A person's word to a job that runs: the moment goes by what the job has done, so it moves along. */
static void person_spoke(struct sch_whatif *w, const struct sch_state *st, const struct sch_at *at,
			 const Mu__Event *e, const uint32_t *job, size_t count)
{
	for (size_t i = 0; i < count; i++) {
		struct whatif_tale *t = mu_map_get_u64(&w->reals, job[i]);
		const struct sch_job *j = sch__job(st, job[i]);
		struct whatif_attempt *a = t && j ? whatif__attempt(t, j->attempt) : NULL;
		uint8_t key[16];
		if (!a || sch__array(st, job[i]) || (j->state != JOB_RUNNING && j->state != JOB_COMPLETING))
			continue;
		spoken_key(key, at->pos, at->n, job[i]);
		mu_map_put(&w->said, key, sizeof(key), a);
		say(w, a, worked(a, j, at), at, UINT32_MAX, e);
	}
}

static void started(struct sch_whatif *w, const struct sch_state *st, const struct sch_at *at,
		    const Mu__Start *s)
{
	const struct sch_job *j = sch__job(st, s->job);
	if (j && j->array && s->has_task_index)
		j = sch__array_task(st, j->array, s->task_index);
	/* A task that is split off gets its ID, and so its first run's number, only as it starts. */
	if (j && j->state == JOB_RUNNING && (j->attempt == s->attempt || j->id_pos == at->pos) &&
	    j->run->start_pos == at->pos)
		attempt_began(w, j);
}

static void decided(struct sch_whatif *w, const struct sch_state *st, const struct sch_at *at,
		    const Mu__Decided *d)
{
	w->slices = mu_array_room(w->slices, w->slice_count, &w->slice_cap, sizeof(w->slices[0]));
	w->slices[w->slice_count++] =
	    (struct whatif_slice){.basis = d->basis,
				  .pos = at->pos,
				  .n = at->n,
				  .basis_usec = d->now_usec ? d->now_usec : at->time_usec,
				  .budget = d->has_budget ? d->budget : BUDGET_BEFORE,
				  .foreign = d->planner != SCH_PLANNER_VERSION,
				  .bare = !d->has_budget};
	for (size_t i = 0; i < d->n_start; i++) {
		started(w, st, at, d->start[i]);
		for (size_t k = 0; k < d->start[i]->n_with; k++)
			started(w, st, at, d->start[i]->with[k]);
	}
}

/* Attempts that were under way when the period began. */
static void seed(struct sch_whatif *w, const struct sch_state *st)
{
	uint64_t id = 0;
	w->seeded = true;
	for (const struct sch_job *j = sch__job_from(st, 0, &id); j;
	     j = sch__job_from(st, id + 1, &id))
		if (j->run && j->run->alloc_count && !j->is_node_test &&
		    (j->state == JOB_RUNNING || j->state == JOB_SUSPENDED || j->state == JOB_COMPLETING)) {
			attempt_began(w, j);
			whatif__attempt(whatif__tale(w, j, false), j->attempt)->told = WHATIF_SAME;
		}
}

int sch_whatif_learn(struct sch_whatif *w, const struct sch_state *st, const struct sch_at *at,
		     const uint8_t *event, size_t len, const struct sch_verdict *verdict)
{
	w->shown = st;
	if (!w->seeded)
		seed(w, st);
	if (verdict ? verdict->code || verdict->repeated : !st->ending.count)
		return 0;
	mu_arena_reset(&w->hear);
	Mu__Event *e = whatif__open(event, len, &w->hear);
	if (!verdict && e && e->kind_case == MU__EVENT__KIND_ATTEMPT_ENDED)
		note_stored_cause(w, st, e->attempt_ended);
	if (!verdict)
		return 0;
	if (!e)
		return MU_ECORRUPT;
	if (e->kind_case == MU__EVENT__KIND_DECIDED)
		decided(w, st, at, e->decided);
	else if (e->kind_case == MU__EVENT__KIND_ATTEMPT_ENDED)
		node_spoke(w, st, at, e);
	else if (e->kind_case == MU__EVENT__KIND_STEPS_REPORTED && e->steps_reported->checkpoint_sec)
		note_checkpoint(w, st, e->steps_reported->job);
	else if (e->kind_case == MU__EVENT__KIND_JOB_SIGNAL)
		person_spoke(w, st, at, e, e->job_signal->job, e->job_signal->n_job);
	else if (e->kind_case == MU__EVENT__KIND_JOB_REQUEUE)
		person_spoke(w, st, at, e, e->job_requeue->job, e->job_requeue->n_job);
	else if (e->kind_case == MU__EVENT__KIND_JOB_UPDATE && !e->job_update->tasks)
		person_spoke(w, st, at, e, &e->job_update->job, 1);
	return 0;
}

/* ---- as far as it is needed ---- */

void sch_whatif_look_ahead(struct sch_whatif *w, const struct sch_whatif_ahead *ahead)
{
	w->ahead = ahead;
}

static bool one_more(struct sch_whatif *w)
{
	uint64_t pos = 0;
	if (w->ahead)
		w->ahead_code = w->ahead->next(w->ahead->arg, &pos, &w->shown_usec, &w->ahead_err);
	if (!pos || w->ahead_code)
		w->ahead = NULL;
	else
		w->shown_pos = pos;
	return w->ahead;
}

/* The budget of the first slice is that of passes before it. */
void whatif__hear(struct sch_whatif *w, uint64_t pos, int64_t usec)
{
	bool more = true;
	while (more &&
	       (w->shown_pos < pos || !w->slice_count ||
		(w->slices[w->slice_count - 1].basis <= pos && w->shown_usec <= usec + WHATIF_COMMIT_USEC)))
		more = one_more(w);
}

static bool lives(const struct sch_whatif *w, const struct whatif_tale *t)
{
	const struct sch_array *a = t->job.array ? sch__array(w->shown, t->job.array) : NULL;
	const struct sch_job *j = a		 ? sch__array_task(w->shown, a, t->job.task)
				  : t->job.array ? NULL
						 : sch__job(w->shown, t->job.id);
	return j && !mu_job_state_ended(j->state);
}

void whatif__hear_out(struct sch_whatif *w, const struct whatif_tale *t)
{
	while (w->ahead && lives(w, t) && w->shown_usec <= w->last_usec && one_more(w))
		;
}
