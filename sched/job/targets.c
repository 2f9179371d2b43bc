/* sched/job/targets.c: see targets.h. */
#include "sched/job/targets.h"

#include "sched/state/array.h"
#include "sched/state/het_lookup.h"
#include "sched/state/work.h"

enum { TASKS_PER_UNIT = 64 };
/* WorkRow.phase: how far the name in hand has come. */
enum { PHASE_NEW, PHASE_PARTS, PHASE_SINGLES };

/* The records that are found before any is changed. */
struct targets {
	struct sch_ev *ev;
	const struct sch_job_request *request;
	struct sch_target *v; /* in the event's arena */
	size_t count, cap;
	uint64_t search_cost, change_cost;
	uint32_t budget;
	struct mu_err refusal; /* the first */
};

struct name {
	uint32_t job;
	bool some;
	const char *tasks;
};

static void targets_done(struct targets *t)
{
	for (size_t i = 0; i < t->count; i++) {
		mu_runs_free(&t->v[i].part);
		mu_runs_free(&t->v[i].tasks);
	}
}

static size_t name_count(const struct sch_job_request *request)
{
	return request->names.n_job + request->names.n_some;
}

static struct name name_at(const struct sch_job_request *request, size_t index)
{
	if (index < request->names.n_job)
		return (struct name){.job = request->names.job[index]};
	const Mu__ArrayTasks *some = request->names.some[index - request->names.n_job];

	return (struct name){.job = some->job, .some = true, .tasks = some->tasks};
}

static bool is_full(const struct targets *t)
{
	return t->budget != UINT32_MAX && t->search_cost + t->change_cost >= t->budget;
}

static void note_unknown_job(struct targets *t)
{
	if (!t->refusal.code)
		sch__refuse(&t->refusal, MU_EJOBID);
}

/* ---- finding records ---- */

static void add_target(struct targets *t, struct sch_job *j, const struct mu_runs *part)
{
	if (t->count == t->cap) {
		size_t cap = t->cap ? 2 * t->cap : 16;
		struct sch_target *v = mu_arena_alloc(t->ev->arena, cap * sizeof(v[0]));

		if (t->count)
			memcpy(v, t->v, t->count * sizeof(v[0]));
		t->v = v;
		t->cap = cap;
	}
	t->v[t->count] = (struct sch_target){.job = j};
	if (part)
		mu_runs_or(&t->v[t->count].part, part);
	if (j->tasks)
		mu_runs_or(&t->v[t->count].tasks, part ? part : j->tasks);
	t->count++;
	t->change_cost += sch__job_cost(j) + t->request->extra_cost;
}

/* A name that is no array's. */
static void add_job(struct targets *t, struct name name)
{
	struct sch_job *j = name.some ? NULL : sch__job(t->ev->st, name.job);
	enum sch_targets_of of = t->request->of;

	if (!j) {
		t->search_cost += SCH_COST_VISIT;
		note_unknown_job(t);
		return;
	}
	bool started_component = j->het_offset && j->state != JOB_PENDING;

	if (!j->het_count || of == SCH_TARGETS_ALONE || (of == SCH_TARGETS_RUNNING && started_component)) {
		add_target(t, j, NULL);
		return;
	}
	for (uint32_t k = 0; k < j->het_count; k++) {
		struct sch_job *component = sch__het_part(t->ev->st, j, k);

		if (component)
			add_target(t, component, NULL);
	}
}

static void select_tasks(struct targets *t, const struct sch_array *a, struct name name, struct mu_runs *ret)
{
	if (!name.some) {
		mu_runs_add(ret, 0, a->tasks.total);
		return;
	}
	if (!name.tasks || mu_tasks_select_list(&a->tasks, name.tasks, ret))
		return;
	if (strpbrk(name.tasks, ",:")) /* Such a list may be spelt out task by task. */
		t->search_cost += mu_array_listed(name.tasks) / TASKS_PER_UNIT;
}

/* Adds the records of one task each that are among TASKS. Returns the ordinal at which the budget ran out, or
 * UINT32_MAX. It does not run out before the first record. */
static uint32_t add_singles(struct targets *t, const struct sch_array *a, const struct mu_runs *tasks)
{
	uint32_t first = mu_runs_next(tasks, 0);

	for (uint32_t from = first; from != UINT32_MAX;) {
		struct sch_array_at at = sch__array_from(a, mu_tasks_index(&a->tasks, from));
		struct sch_job *j = sch__array_each(t->ev->st, a, &at);

		if (!j || j->tasks)
			break;
		if (from != first && is_full(t))
			return from;
		uint32_t ordinal = mu_tasks_ordinal(&a->tasks, j->task);

		if (mu_runs_has(tasks, ordinal))
			add_target(t, j, NULL);
		else
			t->search_cost += SCH_COST_VISIT;
		from = mu_runs_next(tasks, ordinal + 1);
	}
	return UINT32_MAX;
}

static void remove_tasks(struct mu_runs *tasks, const struct mu_runs *done)
{
	struct mu_runs both, rest;

	mu_runs_cut(tasks, done, &both, &rest);
	mu_runs_free(&both);
	mu_runs_free(tasks);
	*tasks = rest;
}

/* Adds the records of several tasks that have some of TASKS, and removes those from TASKS. False if the budget ran
 * out, which it never does before the first. */
static bool add_parts(struct targets *t, const struct sch_array *a, struct mu_runs *tasks)
{
	struct sch_array_at at = sch__array_from(a, UINT32_MAX);
	size_t before = t->count;

	for (struct sch_job *j; tasks->total && (j = sch__array_each(t->ev->st, a, &at));) {
		MU_CLEANUP(mu_runs_free) struct mu_runs both = {0};
		MU_CLEANUP(mu_runs_free) struct mu_runs rest = {0};

		if (t->count > before && is_full(t))
			return false;
		mu_runs_cut(j->tasks, tasks, &both, &rest);
		t->search_cost +=
		    SCH_COST_VISIT + (mu_runs_count(j->tasks) + mu_runs_count(tasks)) / TASKS_PER_UNIT;
		if (!both.total)
			continue;
		add_target(t, j, rest.total ? &both : NULL);
		remove_tasks(tasks, &both);
	}
	return true;
}

/* Adds all that the request names. False if that exceeds the budget. */
static bool add_all(struct targets *t)
{
	for (size_t i = 0; i < name_count(t->request); i++) {
		MU_CLEANUP(mu_runs_free) struct mu_runs tasks = {0};
		struct name name = name_at(t->request, i);
		const struct sch_array *a = sch__array(t->ev->st, name.job);
		size_t before = t->count;

		if (i > 0 && is_full(t))
			return false;
		if (!a) {
			add_job(t, name);
			continue;
		}
		select_tasks(t, a, name, &tasks);
		if (add_singles(t, a, &tasks) != UINT32_MAX)
			return false;
		bool all_found = t->count - before == tasks.total;

		if (!all_found && !add_parts(t, a, &tasks))
			return false;
		if (t->count == before)
			note_unknown_job(t);
	}
	return true;
}

/* Records of several tasks go first: once they are done, no split can put a task behind the point that the search
 * for single ones has reached. False if the budget ran out. */
static bool continue_array(struct targets *t, const struct sch_array *a, struct name name, Mu__WorkRow *row)
{
	MU_CLEANUP(mu_runs_free) struct mu_runs tasks = {0};

	if (row->phase == PHASE_NEW)
		select_tasks(t, a, name, &tasks);
	else if (!mu_runs_unpack(row->tasks, row->n_tasks, a->tasks.total, &tasks))
		return true; /* The array is gone, and another has its ID. */
	bool parts_done = row->phase == PHASE_SINGLES || add_parts(t, a, &tasks);

	if (parts_done) {
		struct mu_run passed = {.until = add_singles(t, a, &tasks)};

		if (passed.until == UINT32_MAX)
			return true;
		remove_tasks(&tasks, &(struct mu_runs){.v = &passed, .count = 1, .total = passed.until});
	}
	SCH_SET(row, phase, parts_done ? PHASE_SINGLES : PHASE_PARTS);
	SCH_SET(row, left, tasks.total);
	row->n_tasks = (size_t)2 * mu_runs_count(&tasks);
	row->tasks = mu_arena_alloc(t->ev->arena, (row->n_tasks + 1) * sizeof(row->tasks[0]));
	mu_runs_pack(&tasks, row->tasks);
	return false;
}

/* Adds what comes next, and notes in ROW how far that goes. */
static void add_next(struct targets *t, Mu__WorkRow *row)
{
	size_t count = name_count(t->request);

	while (row->after < count && !is_full(t)) {
		struct name name = name_at(t->request, row->after);
		const struct sch_array *a = sch__array(t->ev->st, name.job);

		if (!a) {
			add_job(t, name);
		} else if (!continue_array(t, a, name, row)) {
			SCH_SET(row, left, row->left + (uint32_t)(count - row->after - 1));
			return;
		}
		SCH_SET(row, after, row->after + 1);
		SCH_SET(row, left, (uint32_t)(count - row->after));
		SCH_SET(row, phase, PHASE_NEW);
		row->n_tasks = 0;
	}
}

/* ---- applying ---- */

struct sch_job *sch__target_narrow(struct sch_ev *ev, struct sch_target *t, struct mu_err *err)
{
	struct sch_job *j = t->job;
	struct mu_runs both, rest;
	if (!t->part.total || !j->tasks)
		return j;
	mu_runs_cut(j->tasks, &t->part, &both, &rest);
	bool all = both.total && !rest.total;
	bool room = sch__ids_left(ev->st) && (both.total == 1 || j->array->parts < SCH_ARRAY_PARTS_MAX);
	if (both.total && rest.total && room)
		j = sch__array_split(ev->st, j, &both);
	else if (!all)
		j = NULL;
	mu_runs_free(&both);
	mu_runs_free(&rest);
	if (!j && !room)
		mu_fail(err, MU_ELIMIT,
			"Array %u is in too many pieces already, or all job ids are used: name its tasks one "
			"by one",
			t->job->array->id);
	else if (!j)
		sch__refuse(err, MU_EJOBID);
	return j;
}

/* The end of an earlier target's tasks splits the arrays that depend on them with aftercorr. */
static bool has_lost_tasks(const struct sch_target *target)
{
	MU_CLEANUP(mu_runs_free) struct mu_runs kept = {0};
	MU_CLEANUP(mu_runs_free) struct mu_runs lost = {0};

	if (!target->tasks.total)
		return false;
	if (!target->job->tasks)
		return true;
	mu_runs_cut(&target->tasks, target->job->tasks, &kept, &lost);
	return lost.total > 0;
}

static bool apply_to_targets(struct targets *t, uint64_t pos);

/* Finds the records that hold the tasks of TARGET now, and applies the request to those. */
static bool apply_to_split_target(struct targets *t, struct sch_target *target, uint64_t pos)
{
	MU_CLEANUP(targets_done)
	struct targets found = {
	    .ev = t->ev, .request = t->request, .budget = UINT32_MAX, .refusal = t->refusal};

	add_parts(&found, target->job->array, &target->tasks);
	add_singles(&found, target->job->array, &target->tasks);
	bool accepted = apply_to_targets(&found, pos);

	t->refusal = found.refusal;
	return accepted;
}

/* True if some job has accepted the request. It is not for jobs that were submitted after position POS. */
static bool apply_to_targets(struct targets *t, uint64_t pos)
{
	bool accepted = false;

	sch__work_spend(t->ev->st, t->search_cost + t->change_cost);
	for (size_t i = 0; i < t->count; i++) {
		struct mu_err err = {0};

		if (t->v[i].job->submit_pos > pos)
			note_unknown_job(t);
		else if (sch__since(t->ev->st, SCH_LEVEL_FOLLOW_SPLIT_TASKS) && has_lost_tasks(&t->v[i]))
			accepted |= apply_to_split_target(t, &t->v[i], pos);
		else if (t->request->apply(t->ev, &t->v[i], &err) == 0)
			accepted = true;
		else if (!t->refusal.code)
			t->refusal = err;
	}
	return accepted;
}

static void withhold_jobs(struct sch_ev *ev, const struct sch_job_request *request, Mu__WorkRow *row)
{
	row->withheld = mu_arena_alloc(ev->arena, name_count(request) * sizeof(row->withheld[0]));
	for (size_t i = 0; i < name_count(request); i++) {
		uint32_t id = name_at(request, i).job;
		const struct sch_array *a = sch__array(ev->st, id);
		struct sch_array_at at = {0};
		const struct sch_job *j = a ? sch__array_each(ev->st, a, &at) : sch__job(ev->st, id);

		if (j && request->withholds(ev, j))
			row->withheld[row->n_withheld++] = j->het_first ? j->het_first : id;
	}
	sch__work_spend(ev->st, name_count(request) * SCH_COST_VISIT);
}

static void defer(struct sch_ev *ev, const struct sch_job_request *request)
{
	Mu__WorkRow row = sch__work_of_user(MU__WORK_KIND__WORK_JOB_REQUEST, ev->author->uid);

	SCH_SET(&row, job, ev->job);
	SCH_SET(&row, left, (uint32_t)name_count(request));
	sch__work_keep_event(ev, ev->event, &row);
	if (request->withholds)
		withhold_jobs(ev, request, &row);
	sch__work_add(ev->st, &row);
}

int sch__request_apply(struct sch_ev *ev, const struct sch_job_request *request, bool *ret_deferred)
{
	MU_CLEANUP(targets_done)
	struct targets t = {.ev = ev, .request = request, .budget = sch__work_left(ev->st)};

	*ret_deferred = !add_all(&t);
	if (*ret_deferred) {
		sch__work_spend(ev->st, t.search_cost + t.count * SCH_COST_VISIT);
		defer(ev, request);
		return 0;
	}
	if (apply_to_targets(&t, UINT64_MAX))
		return 0;
	ev->err = t.refusal;
	return t.refusal.code;
}

bool sch__request_slice(struct sch_ev *ev, const struct sch_job_request *request, Mu__WorkRow *row)
{
	MU_CLEANUP(targets_done)
	struct targets t = {.ev = ev, .request = request, .budget = sch__work_left(ev->st)};

	add_next(&t, row);
	bool finished = row->after >= name_count(request);

	if (apply_to_targets(&t, row->since_pos))
		SCH_SET(row, accepted, true);
	if (finished)
		note_unknown_job(&t);
	if (row->accepted) {
		SCH_SET(row, code, 0);
		row->text = NULL;
	} else {
		sch__work_note_refusal(ev, &t.refusal, row);
	}
	return finished;
}

bool sch__request_names_a_job(struct sch_ev *ev, const struct sch_job_request *request)
{
	MU_CLEANUP(targets_done)
	struct targets t = {.ev = ev, .request = request, .budget = sch__work_left(ev->st)};

	return !add_all(&t) || t.count > 0;
}

int sch__request_check(struct sch_ev *ev, const struct sch_job_request *request,
		       int (*check)(struct sch_ev *ev, struct sch_job *j, struct mu_err *err),
		       struct mu_err *err)
{
	MU_CLEANUP(targets_done)
	struct targets t = {.ev = ev, .request = request, .budget = SCH_WORK_PER_ENTRY};

	if (!add_all(&t))
		return 0;
	for (size_t i = 0; i < t.count; i++) {
		struct mu_err refusal = {0};

		if (!check(ev, t.v[i].job, &refusal))
			return 0;
		if (!t.refusal.code)
			t.refusal = refusal;
	}
	*err = t.refusal;
	return err->code;
}

size_t sch__request_refusals(struct sch_ev *ev, const struct sch_job_request *request, Mu__JobVerdict ***ret)
{
	MU_CLEANUP(targets_done)
	struct targets t = {.ev = ev, .request = request, .budget = SCH_WORK_PER_ENTRY};
	size_t count = 0;

	bool is_complete = add_all(&t);

	if (t.count < 2)
		return 0;
	*ret = mu_arena_alloc(ev->arena, (t.count + 1) * sizeof(Mu__JobVerdict *));
	for (size_t i = 0; i < t.count; i++) {
		Mu__JobVerdict verdict = MU__JOB_VERDICT__INIT;
		struct mu_err err = {0};

		if (!request->apply(ev, &t.v[i], &err))
			continue;
		SCH_SET(&verdict, job, t.v[i].job->id);
		SCH_SET(&verdict, code, err.code);
		verdict.text = mu_arena_strdup(ev->arena, err.text);
		(*ret)[count++] = mu_arena_dup(ev->arena, &verdict, sizeof verdict);
	}
	if (!is_complete)
		(*ret)[count++] =
		    mu_arena_dup(ev->arena, &(Mu__JobVerdict)MU__JOB_VERDICT__INIT, sizeof(Mu__JobVerdict));
	return count;
}
