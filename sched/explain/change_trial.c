/* sched/explain/change_trial.c: see change_trial.h. */
#include "sched/explain/change_trial.h"

#include "proto/base/credential.h"
#include "proto/schema/fields.h"
#include "proto/value/spec_hints.h"
#include "sched/explain/copy.h"
#include "sched/explain/describe.h"
#include "sched/job/resolve.h"
#include "sched/policy/limit.h"
#include "sched/record/intern.h"
#include "sched/record/merge.h"
#include "sched/state/account_quota.h"
#include "sched/state/array.h"
#include "sched/state/depend_index.h"

/* One simulation gets at most this part of the steps that are left for them. */
enum { STEPS_PER_RESOLVE = 100, PARTS_OF_STEPS = 3 };

/* ---- the changed job ---- */

static Mu__JobSpec changed_spec(const struct sch_change_trials *t, const struct sch_job_change *change)
{
	Mu__JobSpec spec = t->spec, set = change->set;

	sch__merge(&spec.base, &set.base);
	if (change->clear)
		mu_field_clear(&spec.base,
			       protobuf_c_message_descriptor_get_field(spec.base.descriptor, change->clear));
	return spec;
}

/* False if a job with SPEC would be refused. */
static bool imagine(const struct sch_change_trials *t, const Mu__JobSpec *spec, enum sch_change_method method,
		    struct mu_arena *arena, struct sch_imagined *ret)
{
	struct sch_want want;
	struct mu_err err = {0};

	*t->steps_left -= STEPS_PER_RESOLVE + t->st->node_count / 8;
	if (sch__resolve(t->st, spec, &t->owner, arena, &want, &err))
		return false;
	bool moves = want.assoc != t->job->assoc || !sch__same(want.qos, sch__text(t->job->qos));

	want.tasks = 1;
	if (moves && sch__limit_submit(t->st, spec, &want, &t->owner, &err))
		return false;
	sch__imagine(t->st, spec, &t->owner, &want, arena, ret);
	if (method != SCH_BY_RESUBMISSION)
		sch__imagine_as_update(t->st, spec, t->job, ret);
	ret->job.id = t->job->id; /* The plan of the old job is not in its way. */
	return true;
}

static bool is_eligible(const struct sch_change_trials *t, const Mu__JobSpec *spec)
{
	return !spec->hold && !spec->dependency && spec->begin_usec <= t->st->cluster->now_usec;
}

static bool same_text(const struct sch_str *a, const struct sch_str *b)
{
	return sch__same(sch__text(a), sch__text(b));
}

/* Whether the scheduler could tell the job with SPEC from the unchanged one. */
static bool makes_a_difference(const struct sch_change_trials *t, const Mu__JobSpec *spec,
			       const struct sch_imagined *changed)
{
	const struct sch_job *a = &t->unchanged.job, *b = &changed->job;

	if (!a->shape || memcmp(&a->shape->key, &b->shape->key, sizeof(a->shape->key)) != 0)
		return true;
	bool same_times =
	    a->time_limit_sec == b->time_limit_sec && a->rare->time_min_sec == b->rare->time_min_sec;
	bool same_rights = a->assoc == b->assoc && same_text(a->qos, b->qos) && spec->nice == t->spec.nice &&
			   (!t->st->accounts.quotas || spec->borrow == t->spec.borrow);
	bool same_wishes = same_text(a->rare->licenses, b->rare->licenses) &&
			   same_text(a->rare->resv_want, b->rare->resv_want);
	bool same_waits = spec->hold == t->spec.hold && spec->dependency == t->spec.dependency &&
			  spec->begin_usec == t->spec.begin_usec;

	return !(same_times && same_rights && same_wishes && same_waits);
}

static uint32_t count_earlier_tasks(struct sch_job_task task)
{
	const struct sch_job *job = task.job;
	uint32_t count = 0;

	if (!job->tasks)
		return 0;
	uint32_t own = mu_tasks_ordinal(&job->array->tasks, task.task);

	for (uint32_t n = mu_runs_next(job->tasks, 0); n < own; n = mu_runs_next(job->tasks, n + 1))
		count++;
	return count;
}

void sch__change_trials_init(const struct sch_state *st, struct sch_job_task task, int64_t by_usec,
			     int64_t *steps_left, struct mu_arena *arena, struct sch_change_trials *ret)
{
	const struct sch_job *job = task.job;
	const struct sch_person *who = job->who;
	Mu__JobSpec *spec = &ret->spec;

	*ret = (struct sch_change_trials){.st = st,
					  .job = job,
					  .tasks = sch__tasks_to_change(job, arena),
					  .task = task,
					  .earlier_tasks = count_earlier_tasks(task),
					  .by_usec = by_usec,
					  .arena = arena,
					  .steps_left = steps_left,
					  .reserve = *steps_left / 4,
					  .spec = mu_spec_from_hints(sch__spec_open(job->spec, arena)),
					  .owner = MU__AUTHOR__INIT};
	ret->owner.has_uid = true;
	ret->owner.uid = who->uid;
	SCH_SET(&ret->owner, gid, who->gid);
	ret->owner.user = (char *)sch__text(who->user);
	ret->owner.group = (char *)sch__text(who->group);
	ret->owner.groups = (uint32_t *)who->groups;
	ret->owner.n_groups = who->group_count;
	ret->owner.verifier = mu_credential_name(MU_CREDENTIAL_SOCKET);
	SCH_SET(spec, hold, !job->priority);
	spec->has_priority = false;
	spec->n_hint = 0;				 /* They would bring back what is removed. */
	spec->account = (char *)sch__text(job->account); /* The user may have another default by now. */
	if (sch__depend(job) ==
	    SCH_DEPEND_MET) { /* Until then the eligible time does not show the begin time. */
		spec->dependency = NULL;
		SCH_SET(spec, begin_usec, job->eligible_usec);
	}
	if (spec->begin_usec <= st->cluster->now_usec)
		SCH_SET(spec, begin_usec, 0);
	if (st->accounts.quotas) {
		spec->has_borrow = true;
		spec->borrow = !sch__refuses_to_borrow(st, job);
	}
	(void)imagine(ret, spec, SCH_BY_UPDATE, arena, &ret->unchanged);
}

/* ---- events ---- */

static Mu__Event update_event(const struct sch_change_trials *t, const struct sch_job_change *change)
{
	struct sch_job_change *copy = mu_arena_dup(t->arena, change, sizeof(*change));
	Mu__JobUpdate *update = mu_arena_alloc(t->arena, sizeof(*update));
	Mu__Event event = MU__EVENT__INIT;

	mu__job_update__init(update);
	SCH_SET(update, job, t->job->id);
	SCH_SET(update, begin_now, change->method == SCH_BY_START_NOW);
	SCH_SET(update, array_throttle, change->throttle);
	update->tasks = change->throttle ? NULL : t->tasks;
	update->spec = &copy->set;
	update->clear = &copy->clear;
	update->n_clear = change->clear && !update->begin_now;
	event.author = mu_arena_dup(t->arena, &t->owner, sizeof(t->owner));
	event.kind_case = MU__EVENT__KIND_JOB_UPDATE;
	event.job_update = update;
	return event;
}

bool sch__owner_may_update(const struct sch_change_trials *t, const struct sch_job_change *change)
{
	Mu__Event event = update_event(t, change);

	return sch_admit(t->st, &event, &(struct mu_err){0}) != MU_EPERM;
}

/* These three change COPY, and return the ID that the job has afterwards; 0: it was refused. */

static uint32_t update(const struct sch_change_trials *t, const struct sch_job_change *change,
		       struct sch_state *copy, struct sch_changes *changes)
{
	Mu__Event event = update_event(t, change);

	if (sch_admit(copy, &event, &(struct mu_err){0}) || sch__copy_fold(copy, &event, changes, NULL))
		return 0;
	return t->job->id;
}

/* As its owner, or as root if the owner may not. */
static uint32_t release(const struct sch_change_trials *t, struct sch_state *copy,
			struct sch_changes *changes)
{
	Mu__Event event = MU__EVENT__INIT;
	Mu__JobHold hold = MU__JOB_HOLD__INIT;
	Mu__Author author = t->owner;
	uint32_t id = t->job->id;

	if (t->job->held_by_admin) {
		author.uid = 0;
		author.user = (char *)"root";
	}
	hold.job = &id;
	hold.n_job = 1;
	SCH_SET(&hold, release, true);
	event.author = &author;
	event.kind_case = MU__EVENT__KIND_JOB_HOLD;
	event.job_hold = &hold;
	return sch__copy_fold(copy, &event, changes, NULL) ? 0 : id;
}

static uint32_t resubmit(const struct sch_change_trials *t, const struct sch_job_change *change,
			 struct sch_state *copy, struct sch_changes *changes)
{
	Mu__Event event = MU__EVENT__INIT;
	Mu__JobSignal cancel = MU__JOB_SIGNAL__INIT;
	Mu__Submitted submitted = MU__SUBMITTED__INIT;
	Mu__JobSpec spec = changed_spec(t, change);
	Mu__Author author = t->owner;
	struct sch_verdict verdict = {0};
	uint32_t id = t->job->id;
	Mu__ArrayTasks tasks = MU__ARRAY_TASKS__INIT, *some = &tasks;

	if (t->tasks) {
		SCH_SET(&tasks, job, id);
		tasks.tasks = t->tasks;
		cancel.some = &some;
		cancel.n_some = 1;
	} else {
		cancel.job = &id;
		cancel.n_job = 1;
	}
	event.author = &author;
	event.kind_case = MU__EVENT__KIND_JOB_SIGNAL;
	event.job_signal = &cancel;
	if (t->job->het_count || sch__copy_fold(copy, &event, changes, NULL))
		return 0;
	submitted.spec = &spec;
	submitted.has_job_key = true;
	submitted.job_key = (ProtobufCBinaryData){sizeof(t->job->job_key), (uint8_t *)t->job->job_key};
	event.kind_case = MU__EVENT__KIND_SUBMITTED;
	event.submitted = &submitted;
	if (sch_admit(copy, &event, &(struct mu_err){0}))
		return 0;
	int rc =
	    sch__copy_apply(copy, &event, copy->cluster->now_usec, changes, &verdict, &(struct mu_err){0});

	return rc || verdict.code ? 0 : verdict.job;
}

/* ---- trials ---- */

static int64_t steps_for_one(const struct sch_change_trials *t)
{
	return (*t->steps_left - t->reserve) / PARTS_OF_STEPS;
}

/* Notes the jobs that run now, and that in FUTURE have given way to the job ID. */
static void count_victims(const struct sch_change_trials *t, const struct sch_forecast *future, uint32_t id,
			  struct sch_change_result *ret)
{
	uint32_t leader_id = id - t->job->het_offset;
	uint64_t key = 0;

	for (const struct sch_job *j; (j = mu_map_next_u64(&t->st->living, key + 1, &key));) {
		if (sch__forecast_run(future, j, NULL)->preempted_by != leader_id)
			continue;
		ret->preempts = true;
		if (j->account && same_text(j->account, t->job->account))
			ret->own_account_victims++;
	}
}

/* CHANGE may be NULL. False if that is too much work. */
static bool simulate(const struct sch_change_trials *t, const struct sch_job_change *change,
		     struct sch_change_result *ret)
{
	MU_CLEANUP(sch_changes_free) struct sch_changes changes = {0};
	int64_t allowed = steps_for_one(t), steps_left = allowed;
	struct sch_state *copy = sch__copy_within(t->st, &steps_left);
	uint32_t id = t->job->id;

	if (!copy)
		return false;
	if (change && change->method == SCH_BY_RELEASE)
		id = release(t, copy, &changes);
	else if (change && change->method == SCH_BY_RESUBMISSION)
		id = resubmit(t, change, copy, &changes);
	else if (change)
		id = update(t, change, copy, &changes);
	bool is_same_array = t->task.has_task && id == t->job->id;
	/* A new submission has all tasks of the array again, and the first stands for the next. */
	bool names_task = is_same_array || t->earlier_tasks;
	uint32_t tried_id = is_same_array ? t->job->array->id : id;
	MU_CLEANUP(sch__trial_done)
	struct sch_trial trial = sch__trial_run(copy, tried_id, names_task ? &t->task.task : NULL, t->by_usec,
						&steps_left, t->arena);

	if (trial.is_known)
		*ret = (struct sch_change_result){.verdict = SCH_CHANGE_FAILS, .is_simulated = true};
	if (trial.is_known && trial.run->order) {
		ret->verdict = SCH_CHANGE_HELPS;
		ret->start_usec = trial.run->plan.start_usec;
		ret->nodes = sch__describe_text(trial.run->plan.nodes, t->arena);
		count_victims(t, trial.future, id, ret);
	}
	sch_state_free(copy);
	*t->steps_left -= allowed - steps_left;
	return trial.is_known;
}

struct sch_change_result sch__try_change(struct sch_change_trials *t, const struct sch_job_change *change)
{
	MU_CLEANUP(mu_arena_free) struct mu_arena scratch = {0};
	struct sch_change_result result = {.verdict = SCH_CHANGE_FAILS};
	Mu__JobSpec spec = changed_spec(t, change);
	struct sch_start_now now = {0};
	struct sch_imagined changed;
	struct sch_array array;

	if (!imagine(t, &spec, change->method, &scratch, &changed))
		return (struct sch_change_result){.verdict = SCH_CHANGE_REFUSED};
	if (!change->throttle && !makes_a_difference(t, &spec, &changed))
		return (struct sch_change_result){.verdict = SCH_CHANGE_IRRELEVANT};
	if (change->throttle) {
		array = *t->job->array;
		array.throttle = change->throttle;
		changed.job.array = &array;
	}
	t->count++;
	if (is_eligible(t, &spec) && !t->job->het_count)
		now = sch__try_start(t->st, &changed.job, t->steps_left, t->arena);
	bool next_task_starts = now.start_usec && now.start_usec <= t->by_usec;

	if (next_task_starts && !t->earlier_tasks)
		return (struct sch_change_result){
		    .verdict = SCH_CHANGE_HELPS, now.start_usec, now.nodes, .preempts = now.preempts};
	bool needs_simulation =
	    next_task_starts || t->job->het_count || t->by_usec > t->st->cluster->now_usec;

	if (needs_simulation && !simulate(t, change, &result))
		t->is_cut = true;
	return result;
}

struct sch_change_result sch__try_no_change(struct sch_change_trials *t)
{
	struct sch_change_result result = {.verdict = SCH_CHANGE_FAILS};
	int64_t planned_usec = t->job->plan_start_usec;
	bool may_start = t->by_usec > t->st->cluster->now_usec || t->job->reason == REASON_None ||
			 (planned_usec && planned_usec <= t->by_usec + 1);

	t->count++;
	if (may_start && !simulate(t, NULL, &result))
		t->is_cut = true;
	return result;
}

struct sch_change_result sch__confirm_change(struct sch_change_trials *t, const struct sch_job_change *change,
					     struct sch_change_result result)
{
	if (!result.is_simulated)
		(void)simulate(t, change, &result);
	return result;
}
