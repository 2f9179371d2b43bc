/* sched/job/evolve_job.c: what people do with jobs: submit, cancel and signal, hold and release, requeue. */

#include <assert.h>

#include "proto/config/keys.h"
#include "proto/value/cron.h"
#include "proto/value/signals.h"
#include "sched/fault/end_record.h"
#include "sched/fault/resume.h"
#include "sched/job/service_request.h"
#include "sched/job/state_changes.h"
#include "sched/policy/account_change.h"
#include "sched/job/changed.h"
#include "sched/job/depend.h"
#include "sched/record/handlers.h"
#include "sched/job/evolve_attempt.h"
#include "sched/job/evolve_job.h"
#include "sched/job/evolve_update.h"
#include "sched/job/het.h"
#include "sched/job/next_run.h"
#include "sched/job/preempt.h"
#include "sched/job/suspend.h"
#include "sched/fault/node_loss.h"
#include "sched/fault/released_policy.h"
#include "sched/policy/input_check.h"
#include "sched/policy/limit.h"
#include "sched/policy/priority.h"
#include "sched/record/signals.h"
#include "sched/recurring/crontab.h"
#include "sched/restore_hold.h"
#include "sched/state/account.h"
#include "sched/state/account_quota.h"
#include "sched/state/array.h"
#include "sched/state/demand.h"
#include "sched/state/depend_index.h"
#include "sched/state/digest.h"
#include "sched/state/het_lookup.h"
#include "sched/record/intern.h"
#include "sched/record/job_rare.h"
#include "sched/state/job_ids.h"
#include "sched/state/partition.h"
#include "sched/state/queue.h"
#include "sched/state/resv.h"
#include "sched/needs/resolved.h"
#include "sched/needs/shape.h"
#include "sched/job/targets.h"
#include "sched/state/work.h"

bool sch__may_act(const struct sch_ev *ev, const struct sch_job *j)
{
	return ev->author->operator_ || ev->author->uid == j->who->uid;
}

static bool coordinates_job(const struct sch_state *st, const Mu__Author *a, const struct sch_job *j)
{
	return j->assoc && sch__coordinates(st, a->user, sch__text(j->account));
}

bool sch__may_stop(const struct sch_state *st, const Mu__Author *a, const struct sch_job *j)
{
	return a->operator_ || a->uid == j->who->uid || coordinates_job(st, a, j);
}

bool sch__may_manage(const struct sch_ev *ev, const struct sch_job *j)
{
	return sch__since(ev->st, SCH_LEVEL_COORDINATOR_JOBS) && coordinates_job(ev->st, ev->author, j);
}

/* ---- submission ---- */

static Mu__AdmittedRequest admitted_request(const struct sch_state *st, const Mu__JobSpec *spec, const struct sch_want *w,
					    bool is_update)
{
	Mu__AdmittedRequest size = MU__ADMITTED_REQUEST__INIT;
	struct sch_demand demand;

	sch__demand_spec(st, spec, w, SCH_DEMAND_SHOWN, &demand);
	SCH_SET(&size, tasks, w->ntasks);
	SCH_SET(&size, cpus, (uint64_t)demand.v[SCH_TRES_CPU]);
	SCH_SET(&size, mem_mib, (uint64_t)demand.v[SCH_TRES_MEM]);
	SCH_SET(&size, billing, (uint64_t)demand.v[SCH_TRES_BILLING]);
	SCH_SET(&size, whole_nodes, sch__part_is_exclusive(w->part[0]));
	SCH_SET(&size, no_requeue, !mu_conf_JobRequeue(sch__conf(st)) && !spec->retries);
	SCH_SET(&size, limit_cut, w->limit_cut);
	SCH_SET(&size, node_cpus, w->node_cpus);
	SCH_SET(&size, default_time, !spec->has_time_limit_sec && w->part[0]->row->conf->has_default_time_sec);
	SCH_SET(&size, cpus_per_task_added, is_update && spec->requested && spec->requested->cpus_per_task_added);
	return size;
}

void sch__job_apply(struct sch_state *st, struct sch_job *j, Mu__JobSpec *spec, const struct sch_want *w)
{
	char *parts[SCH_PARTS_PER_JOB];
	for (uint32_t i = 0; i < w->part_count; i++)
		parts[i] = w->part[i]->row->conf->name;
	spec->n_partition = w->part_count;
	spec->partition = parts;
	if (w->wckey)
		spec->wckey = (char *)w->wckey;
	if (w->limit_cut)
		SCH_SET(spec, time_limit_sec, w->time_limit_sec);
	if (!w->own_spec)
		spec->has_core_spec = spec->has_thread_spec = 0; /* Not for jobs to say. */
	SCH_SET(spec, tasks_follow_nodes, w->tasks_follow_nodes);
	SCH_SET(spec, qos_granted, w->qos_granted);
	Mu__AdmittedRequest requested;
	if (w->by_partition)
		requested = admitted_request(st, spec, w, j->spec != NULL);
	spec->requested = w->by_partition ? &requested : NULL;
	struct sch_shape *shape = sch__shape(st, spec, w);
	struct sch_spec *packed = sch__spec(st, spec);
	sch__shape_drop(st, &j->shape);
	sch__spec_drop(st, &j->spec);
	j->shape = shape;
	j->spec = packed;
	sch__job_set_time_bounds(st, j, spec);
	j->limit_given = spec->has_time_limit_sec;
	j->borrow_choice = sch__borrow_choice(spec);
	j->several_qos = spec->qos && strchr(spec->qos, ',');
	j->qos_granted = spec->qos_granted;
	j->wait_nodes = spec->wait_all_nodes;
	sch__job_set_wishes(st, j, spec);
	sch__str_set(st, &j->partition, parts[0]);
	sch__str_set(st, &j->account, w->account);
	j->assoc = w->assoc;
	sch__str_set(st, &j->qos, w->qos);
	j->time_limit_sec = w->time_limit_sec;
	j->nodes_min = w->nodes_min;
	j->nodes_max = w->nodes_max;
	j->nodes_estimate = w->nodes_estimate;
	j->ntasks = w->ntasks;
	j->cpus_per_task = w->row_cpus_per_task;
	j->cpus_total = w->cpus_total;
	j->mem_node_mib = w->mem_node_mib;
	j->mem_cpu_mib = w->mem_cpu_mib;
	spec->n_partition = 0;
	spec->partition = NULL;
	spec->requested = NULL;
}

/* The reason that follows from priority and begin time alone; the rest is decided. */
void sch__waiting_reason(struct sch_ev *ev, struct sch_job *j)
{
	if (j->priority == 0)
		sch__reason(ev->st, j, j->held_by_admin ? REASON_JobHeldAdmin : REASON_JobHeldUser,
			    j->held_after_restore ? SCH_RESTORE_HOLD_DETAIL : NULL);
	else if (sch__depend(j) != SCH_DEPEND_MET)
		sch__reason(ev->st, j,
			    sch__depend(j) == SCH_DEPEND_OPEN ? REASON_Dependency
							      : REASON_DependencyNeverSatisfied,
			    NULL);
	else if (j->eligible_usec > ev->now)
		sch__reason(ev->st, j, REASON_BeginTime, NULL);
	else
		sch__reason(ev->st, j, REASON_None, NULL);
}

static int check_submission(struct sch_ev *ev, struct sch_want **ret)
{
	const Mu__Submitted *s = ev->event->submitted;
	const struct sch_state *st = ev->st;
	size_t bytes = s->spec ? mu__job_spec__get_packed_size(s->spec) : 0;
	if (!s->spec || s->job_key.len > 32)
		return mu_fail(&ev->err, MU_EINVAL, "A submission without a job, or with a malformed key");
	for (size_t i = 0; i < s->n_component; i++)
		bytes += mu__job_spec__get_packed_size(s->component[i]);
	if (bytes > SCH_SPEC_BYTES_MAX)
		return mu_fail(&ev->err, MU_ELIMIT, "The job's options take more than %u bytes",
			       SCH_SPEC_BYTES_MAX);
	int rc = sch__job_ids_check(st, 1 + (uint32_t)s->n_component, &ev->err);
	return rc ? rc : sch__submission_check(st, s, ev->author, ev->arena, ret, &ev->err);
}

static void restore_moved(const struct sch_ev *ev, struct sch_job *j, const Mu__JobSpec *spec)
{
	const Mu__MovedJob *moved = ev->event->submitted->moved;

	if (moved->submit_usec < ev->now)
		j->submit_usec = moved->submit_usec;
	if (moved->eligible_usec > 0 && moved->eligible_usec < ev->now && spec->begin_usec <= ev->now)
		j->eligible_usec = moved->eligible_usec;
	j->held_by_admin = spec->hold && moved->held_by_admin;
	if (moved->run_base) {
		j->run_base = moved->run_base;
		j->id_pos = ev->at->pos;
	}
	SCH_SET(ev->st->cluster, took_slurm_jobs, true);
}

/* Component OFFSET, in all indexes but the queue's. */
static struct sch_job *create(struct sch_ev *ev, Mu__JobSpec *spec, const struct sch_want *want,
			      uint32_t offset)
{
	const Mu__Submitted *s = ev->event->submitted;
	const Mu__Author *a = ev->author;
	struct sch_state *st = ev->st;
	struct sch_job *j = mu_pool_get(&st->job_pool);
	j->rec.kind = SCH_ROW_JOB;
	j->rec.change = UINT32_MAX;
	if (s->moved)
		j->id = s->moved->job + offset;
	else
		sch__job_id_take(st, j);
	spec->has_from_slurm = spec->from_slurm = s->moved != NULL;
	if (s->n_component) {
		j->het_first = j->id - offset;
		j->het_offset = offset;
		j->het_count = 1 + (uint32_t)s->n_component;
	}
	j->who = sch__person(st, a->uid, a->gid, a->user, a->group, a->groups, a->n_groups);
	j->state = JOB_PENDING;
	j->is_node_test = want->is_node_test;
	j->submit_usec = ev->now;
	j->submit_pos = ev->at->pos;
	j->job_key_len = (uint8_t)s->job_key.len;
	if (s->job_key.len)
		memcpy(j->job_key, s->job_key.data, s->job_key.len);
	sch__service_create(ev, j, spec);
	sch__job_apply(st, j, spec, want);
	if (spec->array && *spec->array)
		sch__array_new(st, j, spec->array);
	sch__note_new_job(ev, j);
	st->job_tasks += sch__job_size(j);
	j->eligible_usec = spec->begin_usec > ev->now ? spec->begin_usec : ev->now;
	if (s->moved)
		restore_moved(ev, j, spec);
	j->priority = sch__priority(st, j, spec, a->operator_ || sch__filter_changed(s, offset, "priority"));
	if (!j->priority && spec->begin_usec <= ev->now)
		j->eligible_usec = 0;
	sch__name_index_add(st, j, spec->name);
	sch__jobs_add(st, j);
	sch__depend_new(ev, j, spec, s->resolved, s->n_resolved);
	sch__waiting_reason(ev, j);
	sch__part_refs(st, j, 1);
	sch__job_count(st, j, 1);
	return j;
}

int sch__evolve_submitted(struct sch_ev *ev)
{
	const Mu__Submitted *s = ev->event->submitted;
	struct sch_state *st = ev->st;
	struct sch_want *want;
	int rc = check_submission(ev, &want);
	if (rc)
		return rc;
	ev->job = s->moved ? s->moved->job : sch__job_ids_seek(st, 1 + (uint32_t)s->n_component);
	for (uint32_t k = 0; k <= s->n_component; k++) {
		struct sch_job *j = create(ev, k ? s->component[k - 1] : s->spec, &want[k], k);
		sch__service_submitted(ev, j);
		sch__queue_in(st, j);
		sch__due_set(st, j);
		sch__touch(st, &j->rec);
		st->cluster->jobs_submitted += sch__since(st, SCH_LEVEL_JOB_COUNTERS) ? sch__job_size(j) : 1;
		sch__depend_apart(ev, j, s->resolved, s->n_resolved);
	}
	for (uint32_t k = 0; k <= s->n_component; k++) {
		struct sch_job *j = sch__job(st, ev->job + k);
		if (j->state == JOB_PENDING)
			sch__depend_kill(ev, j);
	}
	sch__jobs_make_room(ev);
	return 0;
}

/* ---- the jobs of a scrontab table ---- */

static Mu__Author cron_owner(const struct sch_state *st, const Mu__CronTableSet *set)
{
	Mu__Author owner = *set->owner;
	owner.operator_ = sch__admin_level(st, &owner) > 0;
	return owner;
}

/* For limits, job INDEX counts with the table's earlier jobs, less the OLD ones that the table replaces. */
static struct sch_want counted_together(const struct sch_want *want, size_t index, struct sch_job *const *old,
					size_t old_count)
{
	struct sch_want all = want[index];
	uint32_t replaced = 0;
	for (size_t k = 0; k < index; k++)
		all.tasks += sch__same(want[k].qos, all.qos) || want[k].assoc == all.assoc;
	for (size_t k = 0; k < old_count; k++)
		replaced += sch__same(sch__text(old[k]->qos), all.qos) && old[k]->assoc == all.assoc;
	all.replaces = replaced >= all.tasks;
	all.tasks -= all.replaces ? 0 : replaced;
	return all;
}

int sch__cron_jobs_check(const struct sch_state *st, const Mu__CronTableSet *set, struct mu_arena *arena,
			 struct sch_want **ret, struct mu_err *err)
{
	const Mu__Author owner = cron_owner(st, set);
	struct sch_want *want = mu_arena_alloc(arena, (set->n_entry + 1) * sizeof(want[0]));
	struct sch_job *old[MU_CRON_ENTRIES_MAX];
	size_t old_count = sch__crontab_pending(st, owner.uid, old);
	if (sch__job_ids_check(st, (uint32_t)set->n_entry, err))
		return MU_ELIMIT;
	if (set->n_entry > old_count && sch__jobs_full(st, (uint32_t)(set->n_entry - old_count)))
		return sch__refuse(err, MU_EMAXJOBS);
	for (size_t i = 0; i < set->n_entry; i++) {
		const Mu__Submitted *s = set->entry[i]->job;
		struct sch_want *one = NULL;
		int rc = sch__submission_resolve(st, s, &owner, arena, &one, err);
		if (!rc) {
			want[i] = *one;
			struct sch_want all = counted_together(want, i, old, old_count);
			rc = sch__limit_submit(st, s->spec, &all, &owner, err);
		}
		if (rc) {
			mu_wrap(err, "line %u", set->entry[i]->last_line);
			return rc;
		}
	}
	*ret = want;
	return 0;
}

struct sch_job *sch__job_create_for(struct sch_ev *ev, const Mu__Author *owner, Mu__Submitted *s, const struct sch_want *want)
{
	const Mu__Event *event = ev->event;
	const Mu__Author *author = ev->author;
	Mu__Event submission = MU__EVENT__INIT;
	submission.submitted = s;
	ev->event = &submission;
	ev->author = owner;
	struct sch_job *j = create(ev, s->spec, want, 0);
	ev->event = event;
	ev->author = author;
	ev->st->cluster->jobs_submitted++;
	return j;
}

/* scrontab(1): running jobs of the old table continue but do not recur, and the others are cancelled. */
int sch__evolve_cron_table_set(struct sch_ev *ev)
{
	const Mu__CronTableSet *set = ev->event->cron_table_set;
	struct sch_job *old[MU_CRON_ENTRIES_MAX];
	struct sch_want *want = NULL;
	int rc = sch__crontab_check(ev->st, set, &ev->err);
	if (!rc)
		rc = sch__cron_jobs_check(ev->st, set, ev->arena, &want, &ev->err);
	if (rc)
		return rc;
	const Mu__Author owner = cron_owner(ev->st, set);
	size_t old_count = sch__crontab_pending(ev->st, owner.uid, old);
	ev->job = set->n_entry ? sch__job_ids_seek(ev->st, (uint32_t)set->n_entry) : 0;
	sch__crontab_store(ev, set, ev->job);
	for (size_t i = 0; i < old_count; i++) {
		old[i]->has_canceller = true;
		old[i]->cancelled_by = ev->author->uid;
		sch__job_end_waiting(ev, old[i], JOB_CANCELLED);
	}
	for (size_t i = 0; i < set->n_entry; i++) {
		struct sch_job *j = sch__job_create_for(ev, &owner, set->entry[i]->job, &want[i]);
		sch__cron_plan(ev, j);
		sch__queue_in(ev->st, j);
	}
	sch__jobs_make_room(ev);
	return 0;
}

/* ---- cancel and signal ---- */

enum { SIGNAL_CONT = 18, SIGNAL_STOP = 19 }; /* Linux's numbers, fixed so that a log replays anywhere */

int sch__signal_refusal_by_state(const struct sch_state *st, const Mu__JobSignal *s, const struct sch_job *j)
{
	bool is_over = mu_job_state_ended(j->state) || (j->state == JOB_COMPLETING && !j->requeue_after);

	if (!sch__since(st, SCH_LEVEL_STEP_ENDS))
		return 0;
	if (is_over && (s->signal || s->has_step || s->flags & MU_SIGNAL_KILL_NAMED))
		return MU_EALREADYDONE;
	return j->state == JOB_PENDING && s->has_step && !s->signal ? MU_EPENDING : 0;
}

static int check_signal(struct sch_ev *ev, struct sch_job *j, struct mu_err *err)
{
	const Mu__JobSignal *s = ev->event->job_signal;
	int by_state = sch__signal_refusal_by_state(ev->st, s, j);
	if (by_state)
		return sch__refuse(err, by_state);
	if (!sch__may_stop(ev->st, ev->author, j))
		return sch__refuse(err, MU_EPERM);
	if (mu_job_state_ended(j->state))
		return sch__refuse(err, MU_EALREADYDONE);
	if (sch__cron_check_signal(ev->st, j, s, err))
		return MU_EDISABLED;
	if (j->state == JOB_COMPLETING && !j->requeue_after)
		return s->signal ? sch__refuse(err, MU_EALREADYDONE) : 0;
	if (sch__rare(j)->service && s->signal)
		return mu_fail(err, MU_EINVAL, "It is a service; signal its replicas, which muster why %u lists", j->id);
	if (j->state == JOB_PENDING && (s->signal || s->has_step))
		return sch__refuse(err, MU_EPENDING);
	return 0;
}

static void cancelled_by(struct sch_ev *ev, struct sch_job *j)
{
	j->has_canceller = true;
	j->cancelled_by = ev->author->uid;
}

static void act_signal(struct sch_ev *ev, struct sch_job *j)
{
	const Mu__JobSignal *s = ev->event->job_signal;
	sch__touch(ev->st, &j->rec);
	if (s->signal || s->has_step) {
		if (!sch__lives(j))
			return;
		sch__signal_send(ev, j->run, s->signal, s->flags, s->has_step ? &s->step : NULL);
		if (!s->has_step && j->state == JOB_RUNNING && sch__since(ev->st, SCH_LEVEL_STOPPED) &&
		    (s->signal == SIGNAL_STOP || s->signal == SIGNAL_CONT))
			j->run->stopped = s->signal == SIGNAL_STOP;
		return;
	}
	sch__cron_disable(ev, j);
	if (j->state == JOB_PENDING) {
		cancelled_by(ev, j);
		sch__job_end_waiting(ev, j, JOB_CANCELLED);
	} else if (sch__lives(j)) {
		cancelled_by(ev, j);
		if (j->het_offset)
			sch__job_ending_alone(ev, j, sch__end_decide(ev->st, j, SCH_END_CANCELLED));
		else
			sch__job_ending(ev, j, SCH_END_CANCELLED);
		sch__job_settle(ev, j);
	} else if (j->requeue_after) { /* It was to wait again: now it will not. */
		cancelled_by(ev, j);
		sch__end_store(ev->st, j, sch__end_decide(ev->st, j, SCH_END_CANCELLED));
		sch__resume_give_up(ev->st, j);
	} else if (sch__loss_possible(ev->st, j)) { /* A lost node must not requeue it any more. */
		sch__loss_rule_out(ev->st, j);
		sch__job_settle_all(ev, j);
	}
}

/* ---- hold and release ---- */

static int check_hold(struct sch_ev *ev, struct sch_job *j, struct mu_err *err)
{
	const Mu__JobHold *h = ev->event->job_hold;
	if (!sch__may_stop(ev->st, ev->author, j) || (h->after_restore && !ev->author->operator_))
		return sch__refuse(err, MU_EPERM);
	if (mu_job_state_ended(j->state))
		return sch__refuse(err, MU_EALREADYDONE);
	if (h->release && j->priority == 0 && j->held_by_admin && !ev->author->operator_)
		return sch__refuse(err, MU_EPERM);
	if (h->after_restore || !sch__since(ev->st, SCH_LEVEL_PASSING_STATES))
		return 0;
	if (j->state == JOB_COMPLETING && !j->requeue_after && !sch__cron_recurs(ev->st, j))
		return sch__refuse(err, MU_EALREADYDONE);
	if (h->release && j->state == JOB_SUSPENDED && !ev->author->operator_)
		return sch__refuse(err, MU_EPERM);
	return 0;
}

void sch__job_rank(struct sch_ev *ev, struct sch_job *j, uint32_t priority, bool by_admin)
{
	struct sch_state *st = ev->st;
	j->held_by_admin = priority == 0 && by_admin;
	if (j->state == JOB_PENDING && priority < j->priority)
		sch__resume_give_up(st, j);
	sch__touch(st, &j->rec);
	if (j->state != JOB_PENDING) { /* It runs on; a hold is for when it waits again. */
		j->priority = priority;
		sch__wake(st);
		return;
	}
	sch__queue_out(st, j);
	if (priority == 0)
		sch__set_eligible(st, j, j->eligible_usec > ev->now ? j->eligible_usec : 0);
	else if (j->eligible_usec == 0)
		sch__set_eligible(st, j, ev->now);
	j->priority = priority;
	j->special_exit = j->special_exit && priority == 0;
	sch__waiting_reason(ev, j);
	sch__queue_in(st, j);
}

static void hold_after_restore(struct sch_ev *ev, struct sch_job *j)
{
	j->was_restored = true;
	sch__touch(ev->st, &j->rec);
	if (!j->priority || j->hold_after)
		return;
	j->held_after_restore = true;
	if (j->state == JOB_PENDING)
		sch__job_rank(ev, j, 0, true);
}

/* Whether the leader has heard the first node of J, which therefore still has the run. */
static bool is_seen_running(const struct sch_state *st, const struct sch_job *j)
{
	const struct sch_node *n = sch__lives(j) ? sch__node(st, sch__text(j->run->batch_host)) : NULL;

	return n && !n->row->heard_usec && st->cluster->heard_usec > st->cluster->leader_since_usec;
}

static void act_hold(struct sch_ev *ev, struct sch_job *j)
{
	const Mu__JobHold *h = ev->event->job_hold;
	bool after_restore = h->after_restore && sch__since(ev->st, SCH_LEVEL_RESTORE_HOLD);
	bool had_mark = j->held_after_restore;
	if (after_restore && !h->release) {
		hold_after_restore(ev, j);
		return;
	}
	if (after_restore && j->state != JOB_PENDING && !is_seen_running(ev->st, j))
		return;
	if (had_mark) {
		j->held_after_restore = false;
		sch__touch(ev->st, &j->rec);
	}
	if (after_restore && (!had_mark || j->state != JOB_PENDING))
		return;
	Mu__JobSpec spec = *sch__spec_open(j->spec, ev->arena);
	if (!h->release) {
		sch__job_rank(ev, j, 0, ev->author->operator_ ? h->by_admin : j->held_by_admin && !had_mark);
		if (h->lost_access && ev->author->operator_ && j->state == JOB_PENDING)
			sch__reason(ev->st, j, REASON_PartitionConfig,
				    "The user is no longer in a group that may use the partition or reservation");
		return;
	}
	if (j->hold_after && sch__since(ev->st, SCH_LEVEL_EARLY_RELEASE)) { /* It is still completing. */
		j->hold_after = j->special_exit = false;
		sch__touch(ev->st, &j->rec);
	}
	if (j->priority)
		return;
	spec.has_hold = spec.hold = false;
	spec.has_priority = spec.has_priority && spec.priority > 0;
	j->launch_failures = 0;
	if (j->run)
		j->run->system_requeues = j->run->quick_requeues = 0;
	sch__job_rank(ev, j, sch__priority(ev->st, j, &spec, false), false);
	if ((h->lost_access || had_mark) && j->state == JOB_PENDING && sch__cron_recurs(ev->st, j))
		sch__cron_plan_again(ev, j); /* The runs that it has missed are not made up for. */
}

/* ---- requeue ---- */

/* Partitions and reservations count the jobs that name them, but not those that are over: one that went and
 * came again under a waiting job would not know of it. */
static int check_named(const struct sch_state *st, const struct sch_job *j, struct mu_err *err)
{
	struct sch_resv_asker who;
	if (!mu_job_state_ended(j->state))
		return 0;
	for (uint32_t i = 0; i < j->shape->part_count; i++)
		if (!sch__part(st, j->shape->part[i]->text))
			return sch__refuse(err, MU_EPARTITION);
	if (sch__depend(j) != SCH_DEPEND_MET) /* Nor has anybody told it what became of other jobs. */
		return mu_fail(err, MU_EDEPENDENCY,
			       "%s: job %u ended before its dependency was met; submit it anew",
			       mu_strerror(MU_EDEPENDENCY), j->id);
	sch__resv_asker(j, &who);
	return sch__resv_check(st, sch__text(sch__rare(j)->resv_want), &who, err);
}

/* Whether J is completing because somebody has requeued it. For a second request it counts as pending, as in Slurm. */
static bool is_requeued_on_request(const struct sch_state *st, const struct sch_job *j)
{
	enum sch_end_cause cause = sch__end_cause(j);
	bool is_requested = cause == SCH_END_REQUEST || cause == SCH_END_REQUEST_HOLD || j->hold_after;

	return j->state == JOB_COMPLETING && j->requeue_after && is_requested && sch__since(st, SCH_LEVEL_PASSING_STATES);
}

static int check_requeue(struct sch_ev *ev, struct sch_job *j, struct mu_err *err)
{
	if (!sch__may_stop(ev->st, ev->author, j))
		return sch__refuse(err, MU_EPERM);
	if (sch__cron_recurs(ev->st, j))
		return 0;
	if (sch__rare(j)->replica)
		return mu_fail(err, MU_EDISABLED, "A replica is not requeued; cancel it, and its service adds another one");
	if (j->state == JOB_PENDING || is_requeued_on_request(ev->st, j)) {
		bool never = sch__since(ev->st, SCH_LEVEL_STEP_ENDS) && !sch__job_requeues(ev->st, j);

		return sch__refuse(err, never ? MU_EDISABLED : MU_EPENDING);
	}
	if (ev->event->job_requeue->incomplete && j->state == JOB_COMPLETED)
		return sch__refuse(err, MU_EALREADYDONE);
	if (j->held_by_admin && !ev->author->operator_ && !sch__since(ev->st, SCH_LEVEL_PASSING_STATES))
		return sch__refuse(err, MU_EPERM);
	if (!sch__job_requeues(ev->st, j))
		return sch__refuse(err, MU_EDISABLED);
	if (mu_job_state_ended(j->state) && sch__work_about(ev->st, MU__WORK_KIND__WORK_DEPENDENTS, j->id))
		return mu_fail(err, MU_EBUSY, "The jobs that depend on job %u are still being updated; try again", j->id);
	for (uint32_t k = 0; k < j->het_count; k++)
		if (!sch__het_part(ev->st, j, k))
			return sch__refuse(err, MU_EJOBID); /* Part of it is history. */
	for (uint32_t k = 0; k < sch__het_size(j); k++) {
		int rc = check_named(ev->st, sch__het_part(ev->st, j, k), err);
		if (rc)
			return rc;
	}
	if (!sch__first_part(ev->st, j))
		return sch__refuse(err, MU_EPARTITION);
	return 0;
}

static void act_requeue(struct sch_ev *ev, struct sch_job *j)
{
	bool ended = mu_job_state_ended(j->state);
	bool special = ev->event->job_requeue->special;
	if (j->state == JOB_PENDING && sch__cron_recurs(ev->st, j)) {
		if (j->priority && (ev->event->job_requeue->hold || special))
			sch__job_rank(ev, j, 0, false);
		sch__cron_skip(ev, j);
		return;
	}
	bool hold = ev->event->job_requeue->hold || special || j->state == JOB_SUSPENDED;
	struct sch_run_end end =
	    hold ? sch__end_decide(ev->st, j, SCH_END_REQUEST_HOLD) : sch__requested_requeue(ev->st, j);
	if (ended)
		sch__interim_save(ev, &j->rec);
	j->special_exit = special;
	j->held_after_restore = false;
	/* Only operators suspend jobs, and the owner must not get round that. */
	if (j->state == JOB_SUSPENDED && sch__since(ev->st, SCH_LEVEL_STEP_ENDS))
		sch__job_rank(ev, j, 0, true);
	sch__v4_note_cause(ev->st, j, end.cause);
	if (j->run)
		j->run->system_requeues = 0;
	if (sch__lives(j)) {
		sch__job_ending_as(ev, j, end);
		sch__job_settle(ev, j);
		return;
	}
	/* A run that has its record, or is being requeued for another cause, keeps its result. */
	if (ended || j->requeue_after || !sch__since(ev->st, SCH_LEVEL_STEP_ENDS))
		end.state = j->end_state;
	if (ended) /* There is nothing to wait for. */
		end.requeue = j->requeue_after;
	sch__end_store(ev->st, j, end);
	if (ended)
		sch__job_wait_again(ev, j);
}

uint32_t sch__job_priority_again(const struct sch_state *st, struct sch_job *j, const Mu__JobSpec *spec)
{
	return !j->priority || j->priority_fixed ? j->priority : sch__priority_plain(st, j, spec);
}

/* SPEC, J's own with another nice value, and the priority that follows. */
void sch__job_renice(struct sch_ev *ev, struct sch_job *j, const Mu__JobSpec *spec)
{
	sch__job_note_change(ev, j);
	sch__job_swap_spec(ev->st, j, spec);
	sch__job_rank(ev, j, sch__job_priority_again(ev->st, j, spec), false);
}

/* ---- suspend and resume ---- */

static int check_suspend(struct sch_ev *ev, struct sch_job *j, struct mu_err *err)
{
	const struct sch_alloc *busy;
	bool is_operator = ev->author->operator_;

	/* A suspended job keeps its GPUs and memory unbilled, so no coordinator does this to their own. */
	if (!is_operator && (!sch__may_manage(ev, j) || ev->author->uid == j->who->uid))
		return sch__refuse(err, MU_EPERM);
	if (j->state == JOB_PENDING || sch__awaits_next_run(ev->st, j))
		return sch__refuse(err, MU_EPENDING);
	if (!sch__lives(j))
		return sch__refuse(err, MU_EALREADYDONE);
	if (j->is_node_test)
		return mu_fail(err, MU_EDISABLED, "A node test is not suspended; cancel it instead");
	if (!ev->event->job_suspend->resume)
		return j->state == JOB_SUSPENDED ? sch__refuse(err, MU_ESUSPENDED) : 0;
	if (j->state != JOB_SUSPENDED)
		return sch__refuse(err, MU_ENOTSUSPENDED);
	if (!is_operator && j->run->preempted_by)
		return mu_fail(err, MU_EPERM, "%s: job %u was preempted, so only an operator can resume it",
			       mu_strerror(MU_EPERM), j->id);
	bool may_overlap = is_operator && sch__resumes_on_busy_cpus(ev->st);

	if (!may_overlap && !sch__job_can_resume(ev->st, j, &busy))
		return mu_fail(err, MU_ENODEBUSY, "%s: CPUs of job %u on %s are in use",
			       mu_strerror(MU_ENODEBUSY), j->id, busy->name->text);
	return 0;
}

static void act_suspend(struct sch_ev *ev, struct sch_job *j)
{
	if (ev->event->job_suspend->resume) {
		sch__job_resume(ev, j);
		return;
	}
	sch__spare_for_suspension(ev, j);
	sch__job_suspend(ev, j);
}

/* ---- requests that name jobs ---- */

/* CHECK writes nothing. */
struct verb {
	enum sch_targets_of of;
	int (*check)(struct sch_ev *ev, struct sch_job *j, struct mu_err *err);
	void (*act)(struct sch_ev *ev, struct sch_job *j);
};

static struct verb verb_of(const Mu__Event *event)
{
	switch (event->kind_case) {
	case MU__EVENT__KIND_JOB_SIGNAL:
		return (struct verb){SCH_TARGETS_RUNNING, check_signal, act_signal};
	case MU__EVENT__KIND_JOB_HOLD:
		return (struct verb){SCH_TARGETS_WHOLE, check_hold, act_hold};
	case MU__EVENT__KIND_JOB_REQUEUE:
		return (struct verb){SCH_TARGETS_WHOLE, check_requeue, act_requeue};
	default:
		assert(event->kind_case == MU__EVENT__KIND_JOB_SUSPEND);
		return (struct verb){SCH_TARGETS_RUNNING, check_suspend, act_suspend};
	}
}

int sch__job_request_check(struct sch_ev *ev, struct sch_job *j, struct mu_err *err)
{
	return verb_of(ev->event).check(ev, j, err);
}

static int apply_verb(struct sch_ev *ev, struct sch_target *target, struct mu_err *err)
{
	struct verb verb = verb_of(ev->event);
	struct sch_job *j = verb.check(ev, target->job, err) ? NULL : sch__target_narrow(ev, target, err);
	if (!j)
		return err->code;
	verb.act(ev, j);
	return 0;
}

static bool may_withhold(const struct sch_ev *ev, const struct sch_job *j)
{
	return sch__may_stop(ev->st, ev->author, j);
}

static bool prevents_starts(const Mu__Event *event)
{
	if (event->kind_case == MU__EVENT__KIND_JOB_HOLD)
		return !event->job_hold->release;
	return event->kind_case == MU__EVENT__KIND_JOB_SIGNAL && !event->job_signal->signal &&
	       !event->job_signal->has_step;
}

static struct sch_job_request request_of(const Mu__Event *event)
{
	return (struct sch_job_request){.names = mu_event_jobs(event),
					.of = verb_of(event).of,
					.apply = apply_verb,
					.withholds = prevents_starts(event) ? may_withhold : NULL};
}

int sch__job_request_check_tasks(struct sch_ev *ev, struct mu_err *err)
{
	struct sch_job_request request = request_of(ev->event);
	request.names.n_job = 0;
	return sch__request_check(ev, &request, verb_of(ev->event).check, err);
}

static int apply_request(struct sch_ev *ev)
{
	struct sch_job_request request = request_of(ev->event);
	size_t count = request.names.n_job + request.names.n_some;
	bool deferred;
	if (!count || count > SCH_JOBS_PER_EVENT)
		return sch__refuse(&ev->err, MU_EJOBID);
	ev->job = request.names.n_job ? request.names.job[0] : request.names.some[0]->job;
	return sch__request_apply(ev, &request, &deferred);
}

bool sch__job_request_slice(struct sch_ev *ev, Mu__WorkRow *row)
{
	if (ev->event->kind_case == MU__EVENT__KIND_JOB_UPDATE)
		return sch__job_update_slice(ev, row);
	struct sch_job_request request = request_of(ev->event);
	return sch__request_slice(ev, &request, row);
}

int sch__evolve_job_signal(struct sch_ev *ev)
{
	const Mu__JobSignal *s = ev->event->job_signal;
	if (s->signal > 64)
		return mu_fail(&ev->err, MU_EINVAL, "There is no signal %u", s->signal);
	return apply_request(ev);
}

int sch__evolve_job_hold(struct sch_ev *ev)
{
	return apply_request(ev);
}

int sch__evolve_job_requeue(struct sch_ev *ev)
{
	return apply_request(ev);
}

int sch__evolve_job_suspend(struct sch_ev *ev)
{
	return apply_request(ev);
}

/* ---- reservations ---- */

/* A waiting job's wish for a reservation that goes: it is held, or may run anywhere. */
static void forget_resv(struct sch_ev *ev, struct sch_job *j, const char *name, bool hold)
{
	struct sch_state *st = ev->st;
	Mu__JobSpec *spec = sch__spec_open(j->spec, ev->arena);
	char *left = mu_arena_alloc(ev->arena, sch__rare(j)->resv_want->len + 1);
	size_t out = 0, len;
	bool named = false;
	for (const char *p = sch__rare(j)->resv_want->text; *p; p += len + (p[len] == ',')) {
		len = strcspn(p, ",");
		if (len == strlen(name) && memcmp(p, name, len) == 0) {
			named = true;
			continue;
		}
		if (out)
			left[out++] = ',';
		memcpy(left + out, p, len);
		out += len;
	}
	left[out] = 0;
	if (!named || mu_job_state_ended(j->state))
		return;
	spec->reservation = out ? left : NULL;
	bool waits = j->state == JOB_PENDING;
	if (waits)
		sch__queue_out(st, j);
	sch__resv_ref(st, j, -1);
	sch__job_swap_spec(st, j, spec);
	sch__resv_ref(st, j, 1);
	sch__touch(st, &j->rec);
	if (!waits)
		return;
	if (!out && hold) {
		j->held_after_restore = false;
		sch__job_hold(st, j, true, REASON_ReservationDeleted, NULL);
	}
	sch__queue_in(st, j);
}

enum { FORGET_ONLY, FORGET_AND_HOLD }; /* WorkRow.phase */

/* Until its turn comes, sch__work_withholds keeps a job from starting. */
bool sch__resv_forget_slice(struct sch_ev *ev, Mu__WorkRow *row)
{
	uint32_t id = 0;
	for (struct sch_job *j; (j = sch__resv_job_after(ev->st, row->name, id));) {
		if (!sch__work_left(ev->st))
			return false;
		id = j->id;
		forget_resv(ev, j, row->name, row->phase == FORGET_AND_HOLD);
		sch__work_spend(ev->st, sch__job_cost(j));
		SCH_SET(row, left, row->left ? row->left - 1 : 0);
	}
	return true;
}

void sch__jobs_forget_resv(struct sch_ev *ev, const struct sch_resv *r)
{
	Mu__WorkRow row = sch__work_of_cluster(MU__WORK_KIND__WORK_FORGET_RESERVATION);
	row.name = r->row->name;
	SCH_SET(&row, left, r->refs);
	SCH_SET(&row, phase, sch__resv_flag(r, RESV_FLAG_NO_HOLD_JOBS_AFTER) ? FORGET_ONLY : FORGET_AND_HOLD);
	if (r->refs && !sch__resv_forget_slice(ev, &row))
		sch__work_add(ev->st, &row);
}
