/* sched/job/depend.c: jobs that wait for others. Each item of --dependency has a letter in the job's row, in the
 * order written: u (open), f (fulfilled), x (can never be). A letter that is not u stays: what became of the
 * other job later, or its leaving State, changes nothing. Only a late success corrects it. Items are looked at again
 * when the job they name starts or ends, and those with minutes when their moment comes. */
#include "sched/job/errand.h"

#include <assert.h>
#include <stdlib.h>

#include "proto/config/conf.h"
#include "sched/job/depend.h"
#include "sched/job/evolve_attempt.h"
#include "sched/job/evolve_job.h"
#include "sched/state/array.h"
#include "sched/state/depend_index.h"
#include "sched/state/depend_int.h"
#include "sched/state/digest.h"
#include "sched/state/het_lookup.h"
#include "sched/record/intern.h"
#include "sched/record/job_rare.h"
#include "sched/state/plan.h"
#include "sched/state/queue.h"
#include "sched/state/service.h"
#include "sched/state/work.h"

/* ---- checks ---- */

enum { ANSWER_KEY_BYTES = 9 };

static void answer_key(uint8_t key[ANSWER_KEY_BYTES], uint32_t job, bool has_task, uint32_t task)
{
	mu_put_be32(key, job);
	key[4] = has_task;
	mu_put_be32(key + 5, has_task ? task : 0);
}

/* Fills the map for answer_of. Of two answers about the same parent, the first holds. */
static void index_answers(Mu__ResolvedParent *const *resolved, size_t count, struct mu_map *ret)
{
	uint8_t key[ANSWER_KEY_BYTES];
	for (size_t i = count; i-- > 0;) {
		answer_key(key, resolved[i]->job, resolved[i]->has_task_index, resolved[i]->task_index);
		mu_map_put(ret, key, sizeof(key), resolved[i]);
	}
}

static const Mu__ResolvedParent *answer_of(const struct mu_depend *item, const struct mu_map *answers)
{
	uint8_t key[ANSWER_KEY_BYTES];
	answer_key(key, item->job, item->has_task, item->task);
	return mu_map_get(answers, key, sizeof(key));
}

static bool known(const struct sch_state *st, const struct mu_depend *item, const struct mu_map *answers)
{
	const struct sch_array *a = sch__array(st, item->job);
	if (a && item->has_task && mu_tasks_ordinal(&a->tasks, item->task) == UINT32_MAX)
		return false;
	if (item->has_task ? a && sch__array_task(st, a, item->task) : a || sch__job(st, item->job))
		return true;
	return answer_of(item, answers) != NULL;
}

/* Before SCH_LEVEL_AFTERCORR, aftercorr of an array waits for an array that has its tasks;
 * for a job without tasks it is afterok. */
static int check_corr(const struct sch_state *st, const Mu__JobSpec *spec, const struct mu_depend *item,
		      struct mu_err *err)
{
	const struct sch_array *a = sch__array(st, item->job);
	struct mu_tasks own;
	struct mu_runs shared = {0};
	if (!a || item->has_task || !spec->array || mu_tasks_parse(spec->array, UINT32_MAX, &own, NULL))
		return 0;
	mu_tasks_select(&own, &a->tasks, &shared);
	bool all = shared.total == own.total;
	mu_runs_free(&shared);
	mu_tasks_free(&own);
	return all ? 0
		   : mu_fail(err, MU_EDEPENDENCY, "%s: array %u has not all the tasks of this one",
			     mu_strerror(MU_EDEPENDENCY), item->job);
}

/* A job ID that nothing is known of counts as ended. It may date from before a migration. */
static bool met_if_unknown(const struct sch_state *st, const struct mu_depend *item)
{
	if (st->cluster->took_slurm_jobs && item->job < sch__conf(st)->first_job_id)
		return false; /* It may still run in Slurm. */
	if (item->job >= st->cluster->next_job_id && !sch__since(st, SCH_LEVEL_COMMANDS))
		return false;
	return sch__since(st, SCH_LEVEL_AFTERCORR) && !sch__array(st, item->job) &&
	       (item->kind == MU_DEPEND_AFTER || item->kind == MU_DEPEND_AFTERANY ||
		item->kind == MU_DEPEND_AFTERBURST);
}

int sch__depends_check(const struct sch_state *st, const Mu__JobSpec *spec,
		       Mu__ResolvedParent *const *resolved, size_t count, struct mu_arena *arena,
		       struct mu_err *err)
{
	MU_CLEANUP(mu_map_clear) struct mu_map answers = {0};
	struct mu_depends d;
	bool old = !sch__since(st, SCH_LEVEL_AFTERCORR);
	if (!spec->dependency || !*spec->dependency)
		return 0;
	int rc = mu_depends_parse(spec->dependency, arena, &d, err);
	if (rc)
		return rc;
	index_answers(resolved, count, &answers);
	for (size_t i = 0; i < d.count; i++) {
		const struct mu_depend *item = &d.item[i];
		if ((item->kind == MU_DEPEND_AFTERBURST && old) || item->kind == MU_DEPEND_EXPAND)
			return mu_fail(err, MU_EDEPENDENCY,
				       "--dependency=%s is not supported by this version",
				       mu_depend_word(item->kind));
		if (item->kind == MU_DEPEND_SINGLETON)
			continue;
		if (item->kind == MU_DEPEND_AFTER && sch__service(st, item->job))
			return mu_fail(err, MU_EINVAL, "--dependency=after:%u names a service, which never starts itself; name a replica", item->job);
		bool met = met_if_unknown(st, item) && item->job != st->cluster->next_job_id; /* not the job itself */
		if (item->job == UINT32_MAX || !(known(st, item, &answers) || met))
			return sch__refuse(err, MU_EDEPENDENCY);
		rc = item->kind == MU_DEPEND_AFTERCORR && old ? check_corr(st, spec, item, err) : 0;
		if (rc)
			return rc;
	}
	return 0;
}

/* ---- what has become of an item ---- */

static char by_end(enum mu_depend_kind kind, uint32_t state)
{
	bool good = state == JOB_COMPLETED;
	switch (kind) {
	case MU_DEPEND_AFTEROK:
	case MU_DEPEND_AFTERCORR:
		return good ? DONE : NEVER;
	case MU_DEPEND_AFTERNOTOK:
		return good ? NEVER : DONE;
	default:
		return DONE;
	}
}

static char look_after(const struct sch_job *p, uint32_t minutes, int64_t now, int64_t *due)
{
	bool began = p->state != JOB_PENDING;
	int64_t from = p->start_usec ? p->start_usec : p->end_usec;
	int64_t moment = from + (int64_t)minutes * 60 * SCH_USEC;
	if (!began)
		return OPEN;
	if (moment <= now)
		return DONE;
	if (!*due || moment < *due)
		*due = moment;
	return OPEN;
}

/* Tasks of one array do not wait for each other. */
static bool first_of_name(const struct sch_state *st, const struct sch_job *j)
{
	uint8_t key[20];
	sch__depend_name_key(key, j, 0, 0);
	const struct sch_job *first = sch__packed_seek(&st->named, key, sizeof(key), false, &(struct sch_packed_walk){0});
	return first && sch__job_kin(first) == sch__job_kin(j);
}

/* The array as a whole. */
static char look_at_array(const struct sch_array *a, const struct mu_depend *item, int64_t now, int64_t *due)
{
	bool over = sch__array_ended(a) == a->tasks.total;
	int64_t moment = a->last_start_usec + (int64_t)item->minutes * 60 * SCH_USEC;
	switch (item->kind) {
	case MU_DEPEND_AFTER:
		if (a->waiting)
			return OPEN;
		if (a->last_start_usec && moment > now) {
			*due = *due && *due < moment ? *due : moment;
			return OPEN;
		}
		return DONE;
	case MU_DEPEND_AFTEROK:
	case MU_DEPEND_AFTERCORR:
		return a->failed ? NEVER : over ? DONE : OPEN;
	case MU_DEPEND_AFTERNOTOK:
		return !over ? OPEN : a->failed ? DONE : NEVER;
	default:
		return over ? DONE : OPEN;
	}
}

/* aftercorr: does array A lack all tasks of J? */
static bool lacks_counterparts(const struct sch_job *j, const struct sch_array *a)
{
	struct mu_runs shared = {0}, both = {0}, rest = {0};
	if (!j->tasks)
		return mu_tasks_ordinal(&a->tasks, j->task) == UINT32_MAX;
	mu_tasks_select(&j->array->tasks, &a->tasks, &shared);
	mu_runs_cut(j->tasks, &shared, &both, &rest);
	bool none = both.total == 0;
	mu_runs_free(&shared);
	mu_runs_free(&both);
	mu_runs_free(&rest);
	return none;
}

static char look_at(const struct sch_state *st, const struct sch_job *j, const struct mu_depend *item,
		    int64_t now, int64_t was_due, int64_t *due)
{
	const struct sch_array *a = sch__array(st, item->job);
	const struct sch_job *p = sch__job(st, item->job);
	if (item->kind == MU_DEPEND_SINGLETON)
		return first_of_name(st, j) ? DONE : OPEN;
	if (a && item->has_task) {
		p = sch__array_task(st, a, item->task);
	} else if (a && item->kind == MU_DEPEND_AFTERCORR && j->array) {
		if (sch__since(st, SCH_LEVEL_AFTERCORR) && sch__array_ended(a) == a->tasks.total &&
		    lacks_counterparts(j, a))
			return a->failed ? NEVER : DONE;
		if (j->tasks)
			return OPEN; /* Until they are told apart: tell_apart. */
		p = sch__array_task(st, a, j->task);
	} else if (a) {
		return look_at_array(a, item, now, due);
	}
	if (item->kind == MU_DEPEND_AFTER && p)
		return look_after(p, item->minutes, now, due);
	if (item->kind == MU_DEPEND_AFTER) { /* It has left State: only its moment is waited for. */
		if (was_due > now)
			*due = *due && *due < was_due ? *due : was_due;
		return was_due > now ? OPEN : DONE;
	}
	return p && mu_job_state_ended(p->state) ? by_end(item->kind, p->state) : OPEN;
}

static bool waits_for_end(const struct sch_state *st, const struct mu_depend *item)
{
	bool by_end_alone = item->kind == MU_DEPEND_AFTERANY || item->kind == MU_DEPEND_AFTEROK ||
			    item->kind == MU_DEPEND_AFTERNOTOK || item->kind == MU_DEPEND_AFTERBURST;
	return by_end_alone && !sch__array(st, item->job) && sch__job(st, item->job);
}

/* Looks at all open ITEMS of J, which is out of the queue. */
static void look_again(struct sch_state *st, struct sch_job *j, const struct mu_depend *items)
{
	int64_t due = 0;
	bool only_ends = sch__rare(j)->waits && !sch__since(st, SCH_LEVEL_DEPENDENCY_ROWS);
	for (uint32_t i = 0; i < sch__rare(j)->depend_count; i++) {
		if (sch__rare(j)->depend[i] != OPEN)
			continue;
		char letter = look_at(st, j, &items[i], st->cluster->now_usec, sch__rare(j)->depend_due_usec, &due);
		if (letter != OPEN)
			sch__depend_answer(st, j, i, letter);
		else
			only_ends = only_ends && waits_for_end(st, &items[i]);
	}
	sch__depend_due(st, j, due);
	if (sch__rare(j)->waits)
		sch__rare(j)->waits->only_ends = only_ends;
	sch__work_spend(st, sch__rare(j)->depend_count * SCH_COST_VISIT);
}

/* ---- foresight, for a job that is not submitted ---- */

static bool has_failed(const struct sch_state *st, const Mu__Submitted *s, const struct mu_depend *item,
		       const Mu__ResolvedParent *r)
{
	const struct sch_array *a = sch__array(st, item->job);
	const struct sch_job *p =
	    a && item->has_task ? sch__array_task(st, a, item->task) : sch__job(st, item->job);
	bool apart = item->kind == MU_DEPEND_AFTERCORR && !item->has_task && s->spec->array;
	if (a && !item->has_task)
		return !apart && look_at_array(a, item, st->cluster->now_usec, &(int64_t){0}) == NEVER;
	uint32_t state = p ? p->state : r && !apart ? r->state : JOB_PENDING;
	return mu_job_state_ended(state) && by_end(item->kind, state) == NEVER;
}

bool sch__depends_have_failed(const struct sch_state *st, const Mu__Submitted *s, struct mu_arena *arena)
{
	MU_CLEANUP(mu_map_clear) struct mu_map answers = {0};
	struct mu_depends d;
	size_t failed = 0;
	if (!s->spec->dependency || mu_depends_parse(s->spec->dependency, arena, &d, NULL))
		return false;
	index_answers(s->resolved, s->n_resolved, &answers);
	for (const struct mu_depend *item = d.item; item < d.item + d.count; item++)
		if (item->kind != MU_DEPEND_SINGLETON && has_failed(st, s, item, answer_of(item, &answers)))
			failed++;
	return failed && (!d.any || failed == d.count);
}

/* ---- changes ---- */

static bool in_list(const char *list, uint32_t task)
{
	struct mu_tasks tasks;
	if (!*list || mu_tasks_parse(list, UINT32_MAX, &tasks, NULL))
		return false;
	bool found = mu_tasks_ordinal(&tasks, task) != UINT32_MAX;
	mu_tasks_free(&tasks);
	return found;
}

/* Gives J the letters that follow from RESOLVED, and no index entries. Returns the items, or NULL if there are none. */
static const struct mu_depend *first_letters(struct sch_ev *ev, struct sch_job *j, const Mu__JobSpec *spec,
					     Mu__ResolvedParent *const *resolved, size_t count)
{
	MU_CLEANUP(mu_map_clear) struct mu_map answers = {0};
	struct mu_depends d = {0};
	struct mu_err err = {0};
	sch__depend_clear(ev->st, j);
	if (!spec->dependency || mu_depends_parse(spec->dependency, ev->arena, &d, &err) || !d.count)
		return NULL;
	struct sch_job_rare *rare = sch__rare_own(ev->st, j);
	rare->depend = sch__alloc(ev->st, d.count + 1);
	rare->depend_count = (uint32_t)d.count;
	j->depend_any = d.any;
	memset(rare->depend, OPEN, d.count);
	index_answers(resolved, count, &answers);
	for (size_t i = 0; i < d.count; i++) {
		const struct mu_depend *item = &d.item[i];
		const Mu__ResolvedParent *r = item->kind == MU_DEPEND_SINGLETON ? NULL : answer_of(item, &answers);
		const struct sch_array *a = sch__array(ev->st, item->job);
		bool here = item->has_task ? a && sch__array_task(ev->st, a, item->task)
					   : a || sch__job(ev->st, item->job);
		bool apart = item->kind == MU_DEPEND_AFTERCORR && !item->has_task && j->tasks && r &&
			     (r->done || r->failed);
		bool one = item->kind == MU_DEPEND_AFTERCORR && !item->has_task && j->array && !j->tasks;
		bool alone = one && r && r->done && !in_list(r->done, j->task) && sch__since(ev->st, SCH_LEVEL_AFTERCORR);
		/* An ID that was unknown at submission may have become the job's own. */
		bool own = sch__since(ev->st, SCH_LEVEL_COMMANDS) && item->kind != MU_DEPEND_SINGLETON &&
			   item->job - sch__job_kin(j) < sch__het_size(j);
		if (own || (!r && !here && met_if_unknown(ev->st, item)))
			sch__rare(j)->depend[i] = DONE;
		else if (r && !here && one && r->failed)
			sch__rare(j)->depend[i] = in_list(r->failed, j->task) || (alone && *r->failed) ? NEVER : DONE;
		else if (r && !here && !apart)
			sch__rare(j)->depend[i] = by_end(item->kind, r->state);
	}
	return d.item;
}

void sch__depend_new(struct sch_ev *ev, struct sch_job *j, const Mu__JobSpec *spec,
		     Mu__ResolvedParent *const *resolved, size_t count)
{
	const struct mu_depend *items = first_letters(ev, j, spec, resolved, count);

	if (!items)
		return;
	look_again(ev->st, j, items);
	sch__depend_index(ev->st, j, true);
}

void sch__depend_prepare(struct sch_ev *ev, const struct sch_job *j, const Mu__JobSpec *spec,
			 Mu__ResolvedParent *const *resolved, size_t count)
{
	struct sch_job later = *j;
	int64_t due = 0;

	later.rare = sch__rare_own(ev->st, j->run->next);
	const struct mu_depend *items = first_letters(ev, &later, spec, resolved, count);

	for (uint32_t i = 0; items && i < later.rare->depend_count; i++)
		if (later.rare->depend[i] == OPEN && items[i].kind != MU_DEPEND_SINGLETON)
			later.rare->depend[i] = look_at(ev->st, j, &items[i], ev->now, 0, &due);
}

void sch__depend_adopt(struct sch_ev *ev, struct sch_job *j, const Mu__JobSpec *spec, const char *letters)
{
	const struct mu_depend *items = first_letters(ev, j, spec, NULL, 0);

	if (!items)
		return;
	size_t known = letters ? strlen(letters) : 0;

	for (uint32_t i = 0; i < j->rare->depend_count && i < known; i++) {
		const struct mu_depend *item = &items[i];
		bool needs_result = item->kind != MU_DEPEND_SINGLETON && item->kind != MU_DEPEND_AFTER;
		bool was_purged = !sch__array(ev->st, item->job) && !sch__job(ev->st, item->job);

		j->rare->depend[i] = letters[i];
		if (letters[i] == OPEN && needs_result && was_purged)
			j->rare->depend[i] = item->kind == MU_DEPEND_AFTERANY ? DONE : NEVER;
	}
	look_again(ev->st, j, items);
	sch__depend_index(ev->st, j, true);
}

bool sch__depend_kills(const struct sch_state *st, const struct sch_job *j)
{
	struct mu_arena arena = {0};
	const Mu__JobSpec *spec = sch__spec_open(j->spec, &arena);
	bool yes = spec->has_kill_on_invalid_dep ? spec->kill_on_invalid_dep
						 : mu_conf_DependencyParameters_kill_invalid_depend(sch__conf(st));
	mu_arena_free(&arena);
	return yes;
}

void sch__depend_kill(struct sch_ev *ev, struct sch_job *j)
{
	if (j->state != JOB_PENDING || sch__depend(j) != SCH_DEPEND_NEVER)
		return;
	sch__errand_mail(ev, j, MU__ERRAND__ERRAND_MAIL_DEPEND);
	if (!sch__depend_kills(ev->st, j))
		return;
	sch__job_end_waiting(ev, j, JOB_CANCELLED);
	sch__reason(ev->st, j, REASON_DependencyNeverSatisfied, NULL);
}

/* Puts J back into the queue after a look at its items. Its row is large, so it is marked only if it changes. */
static void follow_letters(struct sch_ev *ev, struct sch_job *j)
{
	struct sch_state *st = ev->st;
	enum sch_depend verdict = sch__depend(j);
	uint32_t reason = j->reason;
	bool changes = verdict != SCH_DEPEND_OPEN || j->reason_of || j->reason_detail || j->plan_start_usec;
	if (verdict != SCH_DEPEND_OPEN) {
		sch__depend_index(st, j, true);
		sch__work_spend(st, sch__job_cost(j));
	}
	if (verdict == SCH_DEPEND_MET && j->priority && j->eligible_usec < ev->now)
		sch__set_eligible(ev->st, j, ev->now);
	sch__waiting_reason(ev, j);
	sch__queue_in(st, j);
	if (changes || j->reason != reason)
		sch__touch(st, &j->rec);
	sch__depend_kill(ev, j);
}

/* ITEM (UINT32_MAX: none) has got LETTER; the others are looked at. */
static void again(struct sch_ev *ev, struct sch_job *j, uint32_t item, char letter)
{
	struct sch_state *st = ev->st;
	sch__queue_out(st, j);
	if (!sch__rare(j)->waits) /* It was requeued. */
		sch__depend_index(st, j, true);
	if (item < sch__rare(j)->depend_count)
		sch__depend_answer(st, j, item, letter);
	if (sch__rare(j)->waits)
		look_again(st, j, sch__rare(j)->waits->item);
	follow_letters(ev, j);
}

static bool is_undecided(const struct sch_job *j)
{
	return j->state == JOB_PENDING && sch__depend(j) == SCH_DEPEND_OPEN;
}

void sch__depend_again(struct sch_ev *ev, struct sch_job *j)
{
	if (is_undecided(j))
		again(ev, j, UINT32_MAX, 0);
}

/* Looks at open item I of J, and at the others only if that decides the list or their time has come. */
static void look_at_item(struct sch_ev *ev, struct sch_job *j, uint32_t i)
{
	struct sch_state *st = ev->st;
	int64_t due = sch__rare(j)->depend_due_usec;
	char letter = look_at(st, j, &sch__rare(j)->waits->item[i], ev->now, due, &due);
	sch__queue_out(st, j);
	sch__depend_due(st, j, due);
	if (letter != OPEN) {
		sch__depend_answer(st, j, i, letter);
		sch__work_spend(st, sch__rare(j)->waits->progress ? SCH_COST_INDEX : SCH_COST_CHANGE);
	}
	bool overdue = due && due <= ev->now; /* No Tick looks at a job that is held. */
	if (overdue || sch__depend(j) != SCH_DEPEND_OPEN)
		look_again(st, j, sch__rare(j)->waits->item);
	follow_letters(ev, j);
}

/* ---- aftercorr: tasks that get an answer leave those that have none ---- */

struct jobs {
	struct sch_job **v;
	size_t count, cap;
};

static void add_job(struct sch_ev *ev, struct jobs *l, struct sch_job *j)
{
	if (l->count == l->cap) {
		size_t cap = l->cap ? 2 * l->cap : 16;
		struct sch_job **v = mu_arena_alloc(ev->arena, cap * sizeof(v[0]));
		if (l->count)
			memcpy(v, l->v, l->count * sizeof(v[0]));
		l->v = v;
		l->cap = cap;
	}
	l->v[l->count++] = j;
}

/* ITEM of J is answered with LETTER for the tasks in TAKE, which is taken over. If they leave J, their new record
 * is added to SPLIT, unless that is NULL. */
static void answered(struct sch_ev *ev, struct sch_job *j, uint32_t item, struct mu_runs *take, char letter,
		     struct jobs *split)
{
	struct mu_runs both = {0}, rest = {0};
	bool waits = j->state == JOB_PENDING && item < sch__rare(j)->depend_count && sch__rare(j)->depend[item] == OPEN;
	if (waits && j->tasks)
		mu_runs_cut(j->tasks, take, &both, &rest);
	bool any = !waits ? false : j->tasks ? both.total > 0 : take->total > 0, some = any && rest.total > 0;
	if (some && sch__ids_left(ev->st)) {
		struct sch_job *part = sch__array_split(ev->st, j, &both);
		again(ev, part, item, letter);
		sch__work_spend(ev->st, 2 * sch__job_cost(j));
		if (split)
			add_job(ev, split, part);
	} else if (any && !some) {
		again(ev, j, item, letter);
	}
	mu_runs_free(&both);
	mu_runs_free(&rest);
	mu_runs_free(take);
}

/* The tasks of J that correspond to those of P. */
static void corresponding(const struct sch_job *j, const struct sch_job *p, struct mu_runs *ret)
{
	const struct mu_tasks *own = &j->array->tasks, *theirs = &p->array->tasks;
	if (!p->tasks) {
		uint32_t n = mu_tasks_ordinal(own, p->task);
		if (n != UINT32_MAX)
			mu_runs_add(ret, n, n + 1);
		return;
	}
	for (uint32_t i = p->tasks->head; i < p->tasks->count; i++)
		for (uint32_t k = p->tasks->v[i].from; k < p->tasks->v[i].until; k++) {
			uint32_t n = mu_tasks_ordinal(own, mu_tasks_index(theirs, k));
			if (n != UINT32_MAX)
				mu_runs_add(ret, n, n + 1);
		}
}

static void add_corresponding(const struct sch_job *j, const struct sch_job *p, struct mu_runs *ret)
{
	struct mu_runs more = {0};
	corresponding(j, p, &more);
	bool behind = more.total && (!ret->total || ret->v[ret->count - 1].until <= more.v[more.head].from);
	for (uint32_t i = more.head; behind && i < more.count; i++)
		mu_runs_add(ret, more.v[i].from, more.v[i].until);
	if (!behind && more.total)
		mu_runs_or(ret, &more);
	mu_runs_free(&more);
}

static bool waits_apart(const struct sch_job *j, const struct mu_depend *item, uint32_t array)
{
	return j->tasks && item->kind == MU_DEPEND_AFTERCORR && !item->has_task && item->job == array;
}

/* P, of an array, has ended: what of J waited for its tasks? */
static void tell_apart(struct sch_ev *ev, struct sch_job *j, const struct sch_job *p)
{
	for (uint32_t i = 0; j->tasks && sch__rare(j)->waits && i < sch__rare(j)->depend_count; i++) {
		struct mu_runs take = {0};
		if (!waits_apart(j, &sch__rare(j)->waits->item[i], p->array->id) || sch__rare(j)->depend[i] != OPEN)
			continue;
		corresponding(j, p, &take);
		answered(ev, j, i, &take, by_end(MU_DEPEND_AFTERCORR, p->state), NULL);
	}
}

static void from_list(struct sch_ev *ev, struct sch_job *j, uint32_t item, const char *list, char letter,
		      struct jobs *split)
{
	struct mu_tasks tasks;
	struct mu_runs take = {0};
	if (!list || !*list || mu_tasks_parse(list, UINT32_MAX, &tasks, NULL))
		return;
	mu_tasks_select(&j->array->tasks, &tasks, &take);
	mu_tasks_free(&tasks);
	answered(ev, j, item, &take, letter, split);
}

/* Item number I of J is ITEM, an aftercorr. R is what history says of its array, or NULL. */
static void answer_ended(struct sch_ev *ev, struct sch_job *j, uint32_t i, const struct mu_depend *item,
			 const Mu__ResolvedParent *r, struct jobs *split)
{
	const struct sch_array *a = sch__array(ev->st, item->job);
	struct mu_runs done = {0}, never = {0};
	struct sch_array_at at = {0};
	if (r) {
		from_list(ev, j, i, r->done, DONE, split);
		from_list(ev, j, i, r->failed, NEVER, split);
	}
	for (struct sch_job *p = a ? sch__array_each(ev->st, a, &at) : NULL; p;
	     p = sch__array_each(ev->st, a, &at))
		if (mu_job_state_ended(p->state))
			add_corresponding(j, p, p->state == JOB_COMPLETED ? &done : &never);
	answered(ev, j, i, &done, DONE, split);
	answered(ev, j, i, &never, NEVER, split);
}

/* The tasks that answer_ended has left have no counterpart, or one that is still to end. */
static void answer_rest(struct sch_ev *ev, struct sch_job *j, uint32_t i, const struct mu_depend *item,
			const Mu__ResolvedParent *r)
{
	if (r && !sch__array(ev->st, item->job) && j->state == JOB_PENDING && sch__rare(j)->depend[i] == OPEN)
		again(ev, j, i, r->failed && *r->failed ? NEVER : DONE);
	else
		sch__depend_again(ev, j);
}

/* A record of one task that was split off for an earlier item: history decides this one, unless State can. */
static void answer_one(struct sch_ev *ev, struct sch_job *j, uint32_t i, const Mu__ResolvedParent *r)
{
	bool done = r && r->done && in_list(r->done, j->task), failed = r && r->failed && in_list(r->failed, j->task);
	if ((done || failed) && j->state == JOB_PENDING && sch__rare(j)->depend[i] == OPEN)
		again(ev, j, i, done ? DONE : NEVER);
}

void sch__depend_apart(struct sch_ev *ev, struct sch_job *j, Mu__ResolvedParent *const *resolved,
		       size_t count)
{
	bool since = sch__since(ev->st, SCH_LEVEL_AFTERCORR);
	MU_CLEANUP(mu_map_clear) struct mu_map answers = {0};
	struct jobs records = {0};
	struct mu_depends d;
	if (!j->tasks)
		return;
	index_answers(resolved, count, &answers);
	sch__depend_items_of(j, ev->arena, &d);
	add_job(ev, &records, j);
	for (uint32_t i = 0; i < d.count; i++) {
		const struct mu_depend *item = &d.item[i];
		const Mu__ResolvedParent *r = answer_of(item, &answers);
		if (item->kind != MU_DEPEND_AFTERCORR || item->has_task)
			continue;
		for (size_t k = 0, before = records.count; k < before; k++) {
			struct sch_job *record = records.v[k];
			if (record->tasks)
				answer_ended(ev, record, i, item, r, since ? &records : NULL);
			if (since && !record->tasks)
				answer_one(ev, record, i, r);
			if (since)
				answer_rest(ev, record, i, item, r);
		}
	}
}

/* ---- what follows from a start or an end ---- */

/* The first slot from SLOT on with items that the start or end of P can answer, among those that name the job or
 * array PARENT. SCH_SLOT_NONE if there is none. */
static uint32_t next_slot(const struct sch_job *p, uint32_t parent, uint32_t slot)
{
	const struct sch_array *a = p->array && p->array->id == parent ? p->array : NULL;
	bool ended = mu_job_state_ended(p->state);
	bool all_ended = ended && (!a || sch__array_ended(a) == a->tasks.total);
	const bool answers[SCH_SLOT_TASK] = {[SCH_SLOT_START] = !a || !a->waiting,
					     [SCH_SLOT_SUCCESS] = all_ended || (ended && a->failed),
					     [SCH_SLOT_END] = all_ended,
					     [SCH_SLOT_CORRESPONDING] = ended};
	for (; slot < SCH_SLOT_TASK; slot++)
		if (answers[slot])
			return slot;
	if (!a || p->tasks)
		return slot;
	return slot <= SCH_SLOT_TASK + p->task ? SCH_SLOT_TASK + p->task : SCH_SLOT_NONE;
}

/* Finds the first edge above KEY that the start or end of P can answer, and moves KEY to it. KEY starts as zeros. */
static bool next_dependent(const struct sch_state *st, const struct sch_job *p, uint8_t key[SCH_EDGE_KEY_BYTES],
			   struct sch_edge *ret)
{
	uint32_t family = sch__job_family(p);
	const uint32_t parents[] = {p->id < family ? p->id : family, p->id < family ? family : p->id};
	for (size_t i = 0; i < (p->id == family ? 1 : 2); i++) {
		if (mu_get_be32(key) > parents[i])
			continue;
		if (mu_get_be32(key) < parents[i])
			sch__edge_key_before(key, parents[i], 0);
		while (sch__edge_next(st, key, ret) && ret->parent == parents[i]) {
			uint32_t slot = next_slot(p, ret->parent, ret->slot);
			if (slot == ret->slot)
				return true;
			sch__edge_key_before(key, ret->parent, slot);
		}
		sch__edge_key_before(key, parents[i], SCH_SLOT_NONE);
	}
	return false;
}

static void tell_dependent(struct sch_ev *ev, const struct sch_job *p, const struct sch_edge *edge)
{
	sch__work_spend(ev->st, SCH_COST_VISIT);
	if (edge->slot != SCH_SLOT_CORRESPONDING) {
		look_at_item(ev, edge->child, edge->item);
		return;
	}
	if (p->array)
		tell_apart(ev, edge->child, p);
	sch__depend_again(ev, edge->child);
}

/* An answer that decides a list changes the child's own row. */
static bool tell_some_dependents(struct sch_ev *ev, const struct sch_job *p, Mu__WorkRow *row)
{
	uint8_t key[SCH_EDGE_KEY_BYTES] = {0}, done[SCH_EDGE_KEY_BYTES];
	struct sch_edge edge;
	if (row->after_key.len == sizeof(key))
		memcpy(key, row->after_key.data, sizeof(key));
	for (;;) {
		memcpy(done, key, sizeof(key));
		if (!next_dependent(ev->st, p, key, &edge))
			return true;
		if (!sch__work_left(ev->st))
			break;
		tell_dependent(ev, p, &edge);
		bool own_row = !sch__rare(edge.child)->waits || !sch__rare(edge.child)->waits->progress;
		sch__work_spend(ev->st, own_row ? sch__job_cost(edge.child) : SCH_COST_INDEX);
	}
	row->has_after_key = true;
	row->after_key = (ProtobufCBinaryData){sizeof(done), mu_arena_dup(ev->arena, done, sizeof(done))};
	return false;
}

/* ---- a success that replaces NODE_FAIL ---- */

enum { PHASE_CORRECTION = 1 }; /* of WORK_DEPENDENTS */

/* Whether look_at can tell what has become of ITEM of J. Nothing follows the items of a list that is decided. */
static bool can_look_at(const struct sch_state *st, const struct sch_job *j, const struct mu_depend *item)
{
	const struct sch_array *a = sch__array(st, item->job);
	if (item->kind == MU_DEPEND_SINGLETON)
		return true;
	if (item->has_task)
		return a && sch__array_task(st, a, item->task);
	if (a && item->kind == MU_DEPEND_AFTERCORR && j->array)
		return !j->tasks && sch__array_task(st, a, j->task);
	return a || sch__job(st, item->job);
}

static bool asks_for_result(const struct mu_depend *item, const struct sch_job *p)
{
	bool by_result = item->kind == MU_DEPEND_AFTEROK || item->kind == MU_DEPEND_AFTERNOTOK ||
			 item->kind == MU_DEPEND_AFTERCORR;
	return by_result && (item->job == p->id || item->job == sch__job_family(p));
}

/* Opens the items of J that the result of P now answers differently, and looks at them again. */
static void correct_letters(struct sch_ev *ev, struct sch_job *j, const struct sch_job *p)
{
	MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};
	struct sch_state *st = ev->st;
	char *letters = mu_arena_strdup(&arena, sch__rare(j)->depend);
	struct mu_depends d;
	sch__depend_items_of(j, &arena, &d);
	sch__work_spend(st, sch__job_cost(j) + d.count * SCH_COST_VISIT);
	for (size_t i = 0; i < d.count; i++) {
		bool is_known = can_look_at(st, j, &d.item[i]);
		if (letters[i] == OPEN && !is_known && !is_undecided(j))
			return; /* The item would stay open for ever. */
		if (is_known && asks_for_result(&d.item[i], p) &&
		    letters[i] != look_at(st, j, &d.item[i], ev->now, 0, &(int64_t){0}))
			letters[i] = OPEN;
	}
	if (strcmp(letters, sch__rare(j)->depend) == 0)
		return;
	sch__queue_out(st, j);
	sch__depend_index(st, j, false);
	memcpy(sch__rare(j)->depend, letters, d.count);
	look_again(st, j, d.item);
	sch__depend_index(st, j, true);
	sch__touch(st, &j->rec);
	follow_letters(ev, j);
}

/* Answered items are in no index, so this visits all jobs. */
static bool correct_some_dependents(struct sch_ev *ev, const struct sch_job *p, Mu__WorkRow *row)
{
	struct sch_job *j;
	while ((j = sch__job_from(ev->st, (uint64_t)row->after + 1, NULL)) && sch__work_left(ev->st)) {
		SCH_SET(row, after, j->id);
		sch__work_spend(ev->st, SCH_COST_VISIT);
		if (j->state == JOB_PENDING && !j->restarts && sch__rare(j)->depend_count)
			correct_letters(ev, j, p);
	}
	return !j;
}

void sch__depend_correct(struct sch_state *st, const struct sch_job *p)
{
	Mu__WorkRow row = sch__work_of_cluster(MU__WORK_KIND__WORK_DEPENDENTS);
	SCH_SET(&row, job, p->id);
	SCH_SET(&row, phase, PHASE_CORRECTION);
	sch__work_add(st, &row);
}

/* ---- telling the dependents ---- */

/* Until this is finished the parent is not purged, nor requeued by request once it has ended. */
bool sch__dependents_slice(struct sch_ev *ev, Mu__WorkRow *row)
{
	const struct sch_job *p = sch__job(ev->st, row->job);
	if (p && row->phase == PHASE_CORRECTION)
		return correct_some_dependents(ev, p, row);
	return !p || tell_some_dependents(ev, p, row);
}

static void tell_dependents(struct sch_ev *ev, const struct sch_job *p)
{
	Mu__WorkRow row = sch__work_of_user(MU__WORK_KIND__WORK_DEPENDENTS, p->who->uid);
	SCH_SET(&row, job, p->id);
	if (!tell_some_dependents(ev, p, &row))
		sch__work_add(ev->st, &row);
}

static int by_child(const void *x, const void *y)
{
	const struct sch_edge *a = x, *b = y;
	if (a->child != b->child)
		return a->child->id < b->child->id ? -1 : 1;
	if (a->item != b->item)
		return a->item < b->item ? -1 : 1;
	return 0;
}

/* Appends all edges of PARENT to OUT, in the order of the children's IDs. */
static void add_edges(const struct sch_state *st, uint32_t parent, struct mu_buf *out)
{
	uint8_t key[SCH_EDGE_KEY_BYTES];
	struct sch_edge edge;
	size_t from = out->len;
	sch__edge_key_before(key, parent, 0);
	while (sch__edge_next(st, key, &edge) && edge.parent == parent)
		mu_buf_add(out, &edge, sizeof(edge));
	if (out->len > from)
		qsort(out->data + from, (out->len - from) / sizeof(edge), sizeof(edge), by_child);
}

/* Before SCH_LEVEL_DEPENDENCY_ROWS, every start and end has each child look at all its items. Looking at the one
 * item comes to the same if the others wait only for ends, and no other parent has an end still to tell. P is number
 * TURN of the event's parents. */
static void tell_all_children(struct sch_ev *ev, const struct sch_job *p, uint32_t turn)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf list = {0};
	bool task_ended = p->array && mu_job_state_ended(p->state);
	add_edges(ev->st, p->id, &list);
	if (sch__job_family(p) != p->id)
		add_edges(ev->st, sch__job_family(p), &list);
	const struct sch_edge *edge = (const struct sch_edge *)list.data;
	for (size_t i = 0, count = list.len / sizeof(*edge); i < count; i++) {
		struct sch_job *j = edge[i].child;
		bool repeats = i && edge[i - 1].child == j && edge[i - 1].parent == edge[i].parent;
		bool repeated = i + 1 < count && edge[i + 1].child == j && edge[i + 1].parent == edge[i].parent;
		bool others_unchanged = sch__rare(j)->waits && sch__rare(j)->waits->only_ends && turn + 1 == ev->parent_count;
		if (repeats)
			continue;
		if (others_unchanged && !repeated && is_undecided(j) && sch__rare(j)->depend[edge[i].item] == OPEN) {
			look_at_item(ev, j, edge[i].item);
			continue;
		}
		if (task_ended)
			tell_apart(ev, j, p);
		sch__depend_again(ev, j);
	}
}

/* The job of the name that stands first now; of an array, all its records. */
static void add_next(struct sch_ev *ev, struct jobs *l, const struct sch_job *p)
{
	uint8_t key[20];
	struct sch_packed_walk at;
	sch__depend_name_key(key, p, 0, 0);
	struct sch_job *j = sch__packed_seek(&ev->st->named, key, sizeof(key), false, &at);
	uint32_t family = j ? sch__job_kin(j) : 0;
	if (family == sch__job_kin(p))
		return; /* It is still their turn. */
	bool was_behind = j && mu_get_be32(at.key + 12) < p->id_offset + sch__job_kin(p);
	if (was_behind && sch__since(ev->st, SCH_LEVEL_DEPENDENCY_ROWS))
		return;
	for (; j && memcmp(at.key, key, 12) == 0 && sch__job_kin(j) == family; j = sch__packed_next(&at))
		if (sch__rare(j)->depend_count)
			add_job(ev, l, j);
}

/* It is J's turn among the jobs of its name. Its other items are left to their parents, which may go on in slices:
 * one that cancelled J here would pass the turn on through the whole queue. */
static void tell_singleton(struct sch_ev *ev, struct sch_job *j)
{
	if (!sch__since(ev->st, SCH_LEVEL_SLICES)) {
		sch__depend_again(ev, j);
		return;
	}
	for (uint32_t i = 0; sch__rare(j)->waits && i < sch__rare(j)->depend_count; i++)
		if (sch__rare(j)->waits->item[i].kind == MU_DEPEND_SINGLETON && sch__rare(j)->depend[i] == OPEN && is_undecided(j))
			look_at_item(ev, j, i);
}

static void children_of(struct sch_ev *ev, uint32_t turn)
{
	const struct sch_job *p = ev->parent[turn];
	struct jobs l = {0};
	if (sch__since(ev->st, SCH_LEVEL_DEPENDENCY_ROWS))
		tell_dependents(ev, p);
	else
		tell_all_children(ev, p, turn);
	if (mu_job_state_ended(p->state))
		add_next(ev, &l, p);
	for (size_t i = 0; i < l.count; i++)
		tell_singleton(ev, l.v[i]);
}

void sch__depend_renamed(struct sch_ev *ev, struct sch_job *j, uint64_t old_name_key)
{
	struct jobs l = {0};
	struct sch_job was = *j;
	was.name_key = old_name_key;
	add_job(ev, &l, j);
	add_next(ev, &l, &was);
	for (size_t i = 0; i < l.count; i++)
		sch__depend_again(ev, l.v[i]);
}

/* A cancelled child may have children: they take their turn, however long the chain. */
void sch__depend_parent(struct sch_ev *ev, struct sch_job *p)
{
	if (ev->parent_count == ev->parent_cap) {
		uint32_t cap = ev->parent_cap ? 2 * ev->parent_cap : 16;
		struct sch_job **v = mu_arena_alloc(ev->arena, cap * sizeof(v[0]));
		if (ev->parent_count)
			memcpy(v, ev->parent, ev->parent_count * sizeof(v[0]));
		ev->parent = v;
		ev->parent_cap = cap;
	}
	ev->parent[ev->parent_count++] = p;
	if (ev->parents_busy)
		return;
	ev->parents_busy = true;
	for (uint32_t i = 0; i < ev->parent_count; i++)
		children_of(ev, i);
	ev->parent_count = 0;
	ev->parents_busy = false;
}
