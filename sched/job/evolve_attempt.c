/* sched/job/evolve_attempt.c: the life of an attempt: its start, its steps, what becomes of the job. */
#include "proto/config/sandbox.h"
#include "proto/base/min_max.h"
#include "proto/base/varint.h"
#include "proto/schema/field_numbers.h"
#include "sched/job/replica_end.h"
#include "sched/needs/resolved.h"
#include "sched/job/errand.h"
#include "sched/fault/resume.h"
#include "sched/job/imex.h"
#include "sched/job/rank_order.h"
#include "sched/state/account_quota.h"
#include "sched/state/node_test.h"
#include "sched/state/recent_changes.h"
#include "sched/state/topology.h"
#include "sched/job/mail.h"
#include "sched/job/preempt.h"
#include "sched/restore_hold.h"

#include <assert.h>
#include <stdlib.h>

#include "proto/config/conf.h"
#include "proto/schema/pb.h"
#include "proto/value/hostlist.h"
#include "sched/job/depend.h"
#include "sched/record/gpu_record.h"
#include "sched/record/handlers.h"
#include "sched/record/job_transitions.h"
#include "sched/job/evolve_attempt.h"
#include "sched/job/evolve_job.h"
#include "sched/job/evolve_update.h"
#include "sched/job/het.h"
#include "sched/job/resolve.h"
#include "sched/job/shrink.h"
#include "sched/job/state_changes.h"
#include "sched/fault/drain.h"
#include "sched/fault/node_loss.h"
#include "sched/fault/requeue.h"
#include "sched/fault/released/restart.h"
#include "sched/needs/features.h"
#include "sched/node/power.h"
#include "sched/policy/limit.h"
#include "sched/policy/priority.h"
#include "sched/record/signals.h"
#include "sched/recurring/crontab.h"
#include "sched/state/array.h"
#include "sched/state/cluster.h"
#include "sched/state/depend_index.h"
#include "sched/state/digest.h"
#include "sched/state/fairshare.h"
#include "sched/state/het_lookup.h"
#include "sched/record/intern.h"
#include "sched/record/job_rare.h"
#include "sched/state/job_ids.h"
#include "sched/state/partition.h"
#include "sched/state/plan.h"
#include "sched/state/queue.h"
#include "sched/state/recovery.h"
#include "sched/state/resv.h"
#include "sched/state/room.h"
#include "sched/state/run_history.h"
#include "sched/state/rows_job.h"
#include "sched/state/tally.h"

/* ---- small transitions ---- */

void sch__job_set_state(struct sch_ev *ev, struct sch_job *j, uint32_t state)
{
	struct sch_state *st = ev->st;
	uint32_t old = j->state;
	bool was = mu_job_state_ended(old), is = mu_job_state_ended(state);
	assert(sch__job_transition_allowed(old, state));
	sch__note_state_change(ev, j, state);
	sch__job_count(st, j, -1);
	if (!was)
		sch__count_submit(st, j, -1);
	j->state = (uint8_t)state;
	if (!was)
		sch__count_submit(st, j, 1);
	sch__job_count(st, j, 1);
	if (old == JOB_COMPLETING && sch__rare(j)->licenses && sch__since(st, SCH_LEVEL_COMPLETING_LICENSES))
		sch__wake(st);
	sch__resume_follow_state(st, j);
	sch__service_follow_state(ev, j, old);
	if (j->array && j->array->throttle && state == JOB_PENDING) /* Another task may run. No row has wake_pos. */
		st->wake_pos = st->cluster->entries + 1;
	if (was != is) {
		sch__job_part_refs(st, j, is ? -1 : 1);
		sch__array_moved(st, j, old);
	}
	sch__touch(st, &j->rec);
}

static void nodes_completing(struct sch_state *st, struct sch_job *j)
{
	for (uint32_t i = 0; j->run && i < j->run->alloc_count; i++)
		if (j->run->alloc[i].node)
			sch__node_completing(st, j->run->alloc[i].node);
}

/* Adds the run that has just ended to the total of J, which is about to wait again. */
static void count_run_time(const struct sch_state *st, struct sch_job *j)
{
	if (!sch__since(st, SCH_LEVEL_RUN_TOTALS) || !j->run || !j->start_usec)
		return;
	int64_t usec = j->end_usec - j->start_usec - j->run->suspended_usec;

	if (usec > 0)
		j->run->recovery.earlier_run_usec += usec;
}

static void count_end(struct sch_state *st, uint32_t state)
{
	/* sdiag(1): a job has failed only if the system failed it. */
	bool as_slurm = sch__since(st, SCH_LEVEL_JOB_COUNTERS);
	bool script_failed = state == JOB_FAILED || state == JOB_OUT_OF_MEMORY;

	if (state == JOB_COMPLETED || (as_slurm && script_failed))
		st->cluster->jobs_completed++;
	else if (state == JOB_CANCELLED)
		st->cluster->jobs_cancelled++;
	else if (!as_slurm || state == JOB_NODE_FAIL || state == JOB_BOOT_FAIL)
		st->cluster->jobs_failed++;
}

/* The word behind an end, where there is one. */
static uint32_t end_reason(const struct sch_job *j)
{
	switch (j->end_state) {
	case JOB_FAILED:
		return j->reason == REASON_JobLaunchFailure || j->reason == REASON_Prolog
			   ? REASON_JobLaunchFailure
		       : j->run && j->run->exit_signal ? REASON_RaisedSignal
						       : REASON_NonZeroExitCode;
	case JOB_TIMEOUT:
		return REASON_TimeLimit;
	case JOB_OUT_OF_MEMORY:
		return REASON_OutOfMemory;
	case JOB_NODE_FAIL:
		return REASON_NodeDown;
	case JOB_DEADLINE:
		return REASON_DeadLine;
	default:
		return REASON_None;
	}
}

static bool outlasts_failed_boot(const struct sch_state *st, const struct sch_job *j)
{
	if (!(j->errands & SCH_ERRAND(BOOT)) || !sch__since(st, SCH_LEVEL_RESUME_FAILURE))
		return false;
	return mu_conf_SchedulerParameters_requeue_on_resume_failure(sch__conf(st)) && sch__job_is_batch(st, j);
}

void sch__job_ending(struct sch_ev *ev, struct sch_job *j, enum sch_end_cause cause)
{
	if (cause == SCH_END_NODE_LOST && (sch__errand_awaits_receipt(ev->st, j) || outlasts_failed_boot(ev->st, j)))
		cause = SCH_END_NOT_RECEIVED;
	sch__job_ending_as(ev, j, sch__end_decide(ev->st, j, sch__prevailing_cause(ev->st, j, cause)));
}

void sch__job_ending_as(struct sch_ev *ev, struct sch_job *j, struct sch_run_end end)
{
	sch__job_ending_alone(ev, j, end);
	sch__het_ending(ev, j);
}

void sch__job_ending_alone(struct sch_ev *ev, struct sch_job *j, struct sch_run_end end)
{
	assert(sch__lives(j));
	sch__due_clear(ev->st, j);
	sch__reclaim_withdraw(ev->st, j);
	if (j->state == JOB_SUSPENDED) /* What it has left is held until its nodes have ended it. */
		j->run->suspended_usec += ev->now - j->run->suspend_usec;
	sch__shrink_forget_failure(ev->st, j);
	sch__end_store(ev->st, j, end);
	j->end_usec = ev->now;
	j->end_pos = ev->at->pos;
	sch__run_history_add(ev->st, j);
	sch__job_set_state(ev, j, JOB_COMPLETING);
	nodes_completing(ev->st, j);
	if (j->is_node_test) {
		sch__test_store_result(ev, j);
		return;
	}
	if (!sch__since(ev->st, SCH_LEVEL_NODE_VERDICTS))
		sch__restart_weigh(ev, j);
	if (ev->st->plans.count)
		sch__wake_for_job(ev->st, j); /* Plans counted on its limit. */
}

void sch__job_move_end(struct sch_state *st, struct sch_job *j, int64_t end_usec)
{
	if (end_usec > j->end_usec)
		sch__count_span(st, j, j->end_usec, end_usec, 1);
	else
		sch__count_span(st, j, end_usec, j->end_usec, -1);
	j->end_usec = end_usec;
	sch__touch(st, &j->rec);
}

void sch__job_backdate_end(struct sch_ev *ev, struct sch_job *j, int64_t end_usec)
{
	for (uint32_t k = 0; k < sch__het_size(j); k++) {
		struct sch_job *part = sch__het_part(ev->st, j, k);

		if (!part || part->state != JOB_COMPLETING || end_usec >= part->end_usec)
			continue;
		if (end_usec > sch__run_since(part) && end_usec > part->run->resize_usec &&
		    end_usec > part->run->suspend_usec)
			sch__job_move_end(ev->st, part, end_usec);
	}
}

void sch__job_settle(struct sch_ev *ev, struct sch_job *j)
{
	if (j->state == JOB_COMPLETING && j->errands & SCH_ERRAND(BOOT))
		sch__errand_boot_ended(ev, j);
	else if (j->state == JOB_COMPLETING && !j->run->open && !sch__loss_possible(ev->st, j) &&
		 !sch__errand_holds(ev, j))
		sch__job_over(ev, j);
}

void sch__job_settle_all(struct sch_ev *ev, struct sch_job *j)
{
	sch__job_settle(ev, j);
	for (uint32_t k = 0; k < j->het_count && sch__since(ev->st, SCH_LEVEL_BLAME); k++) {
		struct sch_job *part = sch__het_part(ev->st, j, k);
		if (part && part != j)
			sch__job_settle(ev, part);
	}
}

/* However its run ended, a scrontab job waits for the next. Only a run that a node could not launch is tried again. */
static bool wait_for_next_run(struct sch_ev *ev, struct sch_job *j)
{
	bool unlaunched = j->requeue_after && j->launch_failures &&
			  (j->reason == REASON_Prolog || j->reason == REASON_JobLaunchFailure);
	if (!sch__cron_recurs(ev->st, j) || unlaunched || !sch__first_part(ev->st, j))
		return false;
	sch__interim_save(ev, &j->rec);
	if (!j->requeue_after)
		count_end(ev->st, j->end_state);
	sch__end_clear_requeue(ev->st, j);
	j->launch_failures = 0;
	j->run->system_requeues = j->run->quick_requeues = 0;
	j->submit_usec = ev->now;
	sch__job_wait_again(ev, j);
	sch__cron_plan_again(ev, j);
	return true;
}

void sch__job_over(struct sch_ev *ev, struct sch_job *j)
{
	struct sch_state *st = ev->st;
	if (j->state != JOB_COMPLETING) /* A damaged row can have an epilog pending in any state. */
		return;
	sch__errands_add(ev, j, sch__mail_node_failure(ev, j));
	if (wait_for_next_run(ev, j))
		return;
	if (j->requeue_after && sch__first_part(st, j)) {
		/* RequeueExit. Until now the run counted as failed, so that a lost node could be blamed. */
		bool by_code = sch__requeued_by_code(st, j);
		int64_t limit_sec = j->time_limit_sec;
		sch__interim_save(ev, &j->rec);
		sch__job_wait_again(ev, j);
		if (by_code)
			j->end_state = JOB_REQUEUED;
		sch__job_settle_next_run(ev, j, limit_sec);
		return;
	}
	sch__cron_disable(ev, j);
	sch__reason(st, j, end_reason(j), sch__text(j->run->end_detail));
	sch__job_set_state(ev, j, j->end_state);
	sch__job_settle_next_run(ev, j, j->time_limit_sec);
	sch__errands_add(ev, j, sch__mail_array_ended(ev, j));
	nodes_completing(st, j);
	count_end(st, j->state);
	sch__tomb_in(st, j);
	sch__name_index(st, j, false);
	sch__depend_parent(ev, j);
}

void sch__job_end_waiting(struct sch_ev *ev, struct sch_job *j, uint32_t state)
{
	sch__job_end_waiting_alone(ev, j, state);
	sch__het_end_waiting(ev, j, state);
}

void sch__job_end_waiting_alone(struct sch_ev *ev, struct sch_job *j, uint32_t state)
{
	struct sch_state *st = ev->st;
	assert(j->state == JOB_PENDING);
	if (j->restarts)
		sch__interim_save(ev, &j->rec);
	sch__cron_disable(ev, j);
	sch__queue_out(st, j);
	sch__due_clear(st, j);
	j->end_state = (uint8_t)state;
	j->end_usec = ev->now;
	if (j->run)
		j->run->recovery.silent_usec = 0;
	j->end_pos = ev->at->pos;
	sch__plan_clear(st, j);
	if (state == JOB_CANCELLED && sch__since(st, SCH_LEVEL_STEP_ENDS)) /* It keeps its last reason. */
		j->reason_of = 0;
	else
		sch__reason(st, j, end_reason(j), NULL);
	sch__job_set_state(ev, j, state);
	sch__errand_mail(ev, j, MU__ERRAND__ERRAND_MAIL_END);
	sch__errands_add(ev, j, sch__mail_array_ended(ev, j));
	count_end(st, state);
	sch__tomb_in(st, j);
	sch__name_index(st, j, false);
	sch__depend_index(st, j, false);
	sch__depend_parent(ev, j);
}

static void forget_interrupted(struct sch_state *st, struct sch_run *run)
{
	sch__str_drop(st, &run->interrupted.partition);
	sch__str_drop(st, &run->interrupted.reservation);
	run->interrupted = (struct sch_interrupted){0};
}

/* Keeps what a requeue is about to overwrite, where the batch host may yet report that the run finished. */
static void keep_interrupted(struct sch_state *st, struct sch_job *j)
{
	if (!j->run || !sch__since(st, SCH_LEVEL_LATE_END))
		return;
	forget_interrupted(st, j->run);
	j->run->finished_late = false;
	if (j->end_state == JOB_NODE_FAIL && j->start_usec && !sch__cron_recurs(st, j))
		j->run->interrupted = (struct sch_interrupted){j->start_usec, j->eligible_usec, j->time_limit_sec,
							       sch__str(st, sch__text(j->partition)),
							       sch__str(st, sch__text(sch__rare(j)->resv))};
}

/* Undoes the requeue of J and ends it in STATE. */
static void finish_requeued(struct sch_ev *ev, struct sch_job *j, uint32_t state)
{
	struct sch_state *st = ev->st;
	const struct sch_interrupted *was = &j->run->interrupted;
	sch__queue_out(st, j);
	sch__due_clear(st, j);
	sch__plan_clear(st, j);
	sch__job_set_state(ev, j, state);
	sch__name_index(st, j, false);
	sch__depend_index(st, j, false);
	if (j->priority == SCH_PRIORITY_FIRST) {
		j->priority = sch__priority_plain(st, j, sch__spec_open(j->spec, ev->arena));
		j->priority_fixed = false;
	}
	j->restarts--;
	if (j->run->recovery.requeue_usec)
		j->run->recovery.requeue_usec = j->restarts ? was->eligible_usec : 0;
	sch__errands_add(ev, j, sch__mail_array_ended(ev, j));
	j->start_usec = was->start_usec;
	j->eligible_usec = was->eligible_usec;
	j->time_limit_sec = was->time_limit_sec;
	sch__str_set(st, &j->partition, sch__text(was->partition));
	sch__job_set_resv(st, j, sch__text(was->reservation));
	j->cpus_total = 0;
	j->ntasks = j->shape->grows ? 0 : j->ntasks;
	for (uint32_t i = 0; i < j->run->alloc_count; i++) {
		j->cpus_total += j->run->alloc[i].cpus - j->run->alloc[i].idle_cpus;
		j->ntasks += j->shape->grows ? j->run->alloc[i].tasks : 0;
	}
	forget_interrupted(st, j->run);
}

/* Replaces the final state NODE_FAIL of J by STATE. */
static void finish_failed(struct sch_ev *ev, struct sch_job *j, uint32_t state)
{
	struct sch_state *st = ev->st;
	sch__tomb_out(st, j);
	st->cluster->jobs_failed--;
	if (j->array && state == JOB_COMPLETED) {
		j->array->failed--;
		j->array->done++;
		sch__touch(st, &j->array->rec);
	}
	sch__job_set_state(ev, j, state);
	if (state == JOB_COMPLETED && sch__since(st, SCH_LEVEL_LATE_DEPENDENTS))
		sch__depend_correct(st, j);
}

bool sch__job_interrupted(const struct sch_job *j)
{
	if (!j->run || j->end_state != JOB_NODE_FAIL)
		return false;
	return j->state == JOB_PENDING ? j->run->interrupted.start_usec != 0
				       : j->state == JOB_COMPLETING || j->state == JOB_NODE_FAIL;
}

void sch__job_finish_late(struct sch_ev *ev, struct sch_job *j, struct sch_run_end end, int64_t end_usec)
{
	struct sch_state *st = ev->st;
	uint32_t state = end.state;
	assert(sch__job_interrupted(j) && !end.requeue);
	if (j->state == JOB_PENDING)
		finish_requeued(ev, j, state);
	else if (j->state == JOB_NODE_FAIL)
		finish_failed(ev, j, state);
	sch__end_store(st, j, end);
	int64_t earliest = j->run->resize_usec > sch__run_since(j) ? j->run->resize_usec : sch__run_since(j);
	sch__job_move_end(st, j, end_usec > earliest ? end_usec : earliest);
	j->end_pos = ev->at->pos;
	j->run->recovery.silent_usec = 0;
	j->run->finished_late = true;
	sch__str_drop(st, &j->run->failed_node);
	sch__str_set(st, &j->run->note, "finished while its batch host was not responding");
	sch__touch(st, &j->rec);
	if (j->state == JOB_COMPLETING)
		return;
	sch__reason(st, j, end_reason(j), sch__text(j->run->end_detail));
	count_end(st, state);
	sch__tomb_in(st, j);
	sch__depend_parent(ev, j);
}

/* Back to the queue: after a requeue, a lost node, a failed launch; also from a final state. */
void sch__job_wait_again(struct sch_ev *ev, struct sch_job *j)
{
	struct sch_state *st = ev->st;
	bool by_exit_code = sch__since(st, SCH_LEVEL_EXIT_HOLD_REASON) && !mu_job_state_ended(j->state) &&
			    sch__end_cause(j) == SCH_END_EXIT_CODE_HOLD;
	keep_interrupted(st, j);
	if (mu_job_state_ended(j->state)) {
		sch__tomb_out(st, j);
		sch__name_index(st, j, true);
		if (!j->run)
			j->end_usec = 0;
	}
	/* The next run of a scrontab job has a time of its own. */
	bool next_cron_run = sch__since(st, SCH_LEVEL_BLAME) && !j->requeue_after && sch__cron_recurs(st, j);
	struct sch_requeue_plan plan = next_cron_run ? (struct sch_requeue_plan){0} : sch__requeue_plan(ev, j);
	count_run_time(st, j);
	if (j->run && sch__since(st, SCH_LEVEL_REQUEUE_TIME))
		j->run->recovery.requeue_usec = ev->now;
	sch__job_set_state(ev, j, JOB_PENDING);
	nodes_completing(st, j);
	j->restarts++; /* Also without a run in between: each time it ends is a record of its own. */
	sch__end_clear_requeue(st, j);
	j->has_canceller = false;
	j->cancelled_by = 0;
	j->eligible_usec = ev->now;
	/* Readers tell a job that runs or ran from one that waits again, or ended waiting, by its start. */
	j->start_usec = 0;
	j->ntasks = j->shape->ntasks;
	sch__job_set_resv(st, j, NULL);
	sch__plan_clear(st, j);
	sch__str_set(st, &j->partition, j->shape->part[0]->text);
	const Mu__JobSpec *spec = sch__spec_open(j->spec, ev->arena);
	const struct sch_part *part = sch__first_part(st, j);
	if (plan.limit_sec)
		j->time_limit_sec = plan.limit_sec;
	else if (part && (sch__rare(j)->time_min_sec || spec->time_left)) /* The last run may have had less than it asked for. */
		j->time_limit_sec = sch__allowed_limit(st, part, spec, sch__job_flag(st, j, QOS_PartitionTimeLimit));
	if (j->run) {
		j->run->pending_signal = j->run->signal_flags = 0;
		j->run->start_pos = 0;
		j->run->resv_end_usec = 0;
	}
	sch__reason(st, j, REASON_None, NULL);
	if (j->priority == 0 || j->hold_after) {
		bool by_admin = j->held_by_admin;
		bool by_request = j->hold_after && !by_admin && !by_exit_code &&
				  sch__since(st, SCH_LEVEL_REQUEUE_HOLD_DETAIL);
		sch__job_hold(st, j, by_admin, by_admin ? REASON_JobHeldAdmin : REASON_JobHeldUser,
			      by_request ? "job requeued in held state" : NULL);
	} else {
		sch__requeue_apply(ev, j, &plan);
	}
	j->hold_after = false;
	if (!j->priority) /* Another hold takes its place. */
		j->held_after_restore = false;
	if (j->held_after_restore) {
		sch__job_hold(st, j, true, REASON_JobHeldAdmin, SCH_RESTORE_HOLD_DETAIL);
		sch__resume_give_up(st, j);
	}
	sch__queue_in(st, j);
	sch__due_set(st, j);
}

/* ---- start ---- */

/* Room for a new attempt: what old ones still hold on lost nodes moves aside. */
static struct sch_run *fresh_run(struct sch_state *st, struct sch_job *j)
{
	struct sch_run *run = j->run;
	if (!run)
		return j->run = mu_pool_get(&st->run_pool);
	for (uint32_t i = 0; i < run->alloc_count; i++) {
		if (run->alloc[i].released) {
			sch__alloc_clear(st, &run->alloc[i]);
			continue;
		}
		run->left = sch__grow(st, run->left, run->left_count * sizeof(run->left[0]),
				      (run->left_count + 1) * sizeof(run->left[0]));
		run->left[run->left_count++] = run->alloc[i];
	}
	sch__free(st, run->alloc, run->alloc_count * sizeof(run->alloc[0]));
	sch__str_drop(st, &run->node_list);
	sch__str_drop(st, &run->batch_host);
	sch__str_drop(st, &run->end_detail);
	sch__str_drop(st, &run->failed_node);
	sch__str_drop(st, &run->note);
	sch__str_drop(st, &run->part_qos);
	sch__str_drop(st, &run->licenses_at_start);
	sch__str_drop(st, &run->reclaim.account);
	sch__run_set_homes(run, NULL);
	forget_interrupted(st, run);
	sch__fault_forget(&run->recovery);
	sch__recovery_set_xids(&run->recovery, NULL);
	run->recovery.unlaunched = false;
	run->recovery.silent_usec = 0;
	sch__str_drop(st, &run->recovery.batch_host_name);
	sch__str_drop(st, &run->recovery.name_at_start);
	sch__gpu_records_free(st, run);
	sch__signals_free(st, run);
	sch__imex_count(st, run->imex_channel, -(int32_t)run->left_count);
	struct sch_run kept = {.left = run->left,
			       .recovery = run->recovery,
			       .left_count = run->left_count,
			       .signal_seq = run->signal_seq,
			       .resizes = run->resizes,
			       .quick_requeues = run->quick_requeues,
			       .lost_run_usec = run->lost_run_usec,
			       .system_requeues = run->system_requeues};
	*run = kept;
	return run;
}

static bool has_preferred_nodes(const struct sch_job *j)
{
	const struct sch_str *prefer = j->shape->prefer;

	for (uint32_t i = 0; prefer && i < j->run->alloc_count; i++)
		if (!sch__features_match(prefer->text, j->run->alloc[i].node, SCH_ANY_CHOICE))
			return false;
	return prefer != NULL;
}

void sch__run_name_nodes(struct sch_ev *ev, struct sch_run *run)
{
	struct mu_buf list = {0};
	const char **names = mu_arena_alloc(ev->arena, (run->alloc_count + 1) * sizeof(names[0]));
	for (uint32_t i = 0; i < run->alloc_count; i++)
		names[i] = run->alloc[i].name->text;
	mu_hostlist_fold(names, run->alloc_count,
			 &list); /* In their order: the first runs the script, and leads. */
	sch__str_set(ev->st, &run->node_list, (const char *)list.data);
	sch__str_set(ev->st, &run->batch_host, names[0]);
	const struct sch_node *first = sch__node(ev->st, names[0]);
	sch__str_set(ev->st, &run->recovery.batch_host_name, first ? first->row->host_name : NULL);
	mu_buf_free(&list);
}

static int64_t limit_at_start(const struct sch_ev *ev, const struct sch_job *j, const struct sch_part *p)
{
	const Mu__JobSpec *spec = sch__spec_open(j->spec, ev->arena);
	bool may_be_lower = spec->time_min_sec > 0 && spec->has_time_limit_sec && sch__since(ev->st, SCH_LEVEL_NEVER_RUNS);
	if ((spec->time_left || may_be_lower) && j->limit_given) /* A requeue or MaxTime may have shortened it. */
		return j->time_limit_sec;
	int64_t limit = sch__part_limit(p, spec);
	int64_t wall =
	    spec->has_time_limit_sec ? -1 : sch__limit_wall(ev->st, j->assoc, sch__text(j->qos), p);
	if (wall >= 0 && (limit < 0 || limit > wall))
		limit = wall;
	int64_t left = sch__rare(j)->deadline_usec ? (sch__rare(j)->deadline_usec - ev->now) / SCH_USEC : 0;
	if (sch__rare(j)->deadline_usec && !spec->has_time_limit_sec && left > 0 && (limit < 0 || left < limit))
		limit = left;
	return limit;
}

/* Steps, the environment and the commands read these from the job's row. */
static void store_granted(const struct sch_state *st, struct sch_job *j, const struct sch_part *p)
{
	struct sch_resolved resolved;

	if (!j->shape->by_partition)
		return;
	sch__resolve_in(st, j->shape, p, &resolved);
	j->cpus_per_task = (uint32_t)resolved.granted.cpus_per_task;
	j->mem_cpu_mib = resolved.granted.mem_cpu_mib;
	j->mem_node_mib = resolved.granted.mem_node_mib;
	j->run->whole_nodes = sch__part_is_exclusive(p);
	j->run->mem_gpu_mib = resolved.requested.mem_gpu_mib ? 0 : resolved.granted.mem_gpu_mib;
}

/* The nodes may be silent when the job is made requeueable later, so what they were told at the start is stored. */
static void note_never_frozen(struct sch_ev *ev, struct sch_job *j)
{
	if (!sch__since(ev->st, SCH_LEVEL_FROZEN_RUNS) || sch__job_requeues(ev->st, j))
		return;
	j->run->never_frozen = !sch__spec_open(j->spec, ev->arena)->cron;
}

/* In a sandbox, a job that runs in Slurm keeps its start time. */
static void backdate_start(struct sch_ev *ev, struct sch_job *j)
{
	if (!ev->st->cluster->took_slurm_jobs || j->restarts || !mu_conf_is_sandbox(sch__conf(ev->st)))
		return;
	int64_t start_usec = sch__spec_open(j->spec, ev->arena)->slurm_start_usec;

	if (start_usec <= 0 || start_usec < j->submit_usec || start_usec > ev->now)
		return;
	j->start_usec = start_usec;
	if (j->eligible_usec > start_usec)
		j->eligible_usec = start_usec;
}

/* Everything has been checked: ALLOC (taken over) fits, the job waits, P is one of its partitions. */
void sch__job_start(struct sch_ev *ev, struct sch_job *j, const struct sch_part *p, const struct sch_resv *in,
		    struct sch_alloc *alloc, uint32_t count, bool exclusive, int64_t shorter_sec,
		    int64_t from_usec)
{
	struct sch_state *st = ev->st;
	if (j->restarts)
		sch__interim_save(ev, &j->rec);
	sch__queue_out(st, j);
	sch__due_clear(st, j);
	if (j->priority == SCH_PRIORITY_FIRST) {
		j->priority = sch__priority_plain(st, j, sch__spec_open(j->spec, ev->arena));
		j->priority_fixed = false;
	}
	struct sch_run *run = fresh_run(st, j);
	if (!j->is_node_test) /* The node that is tested runs the script. */
		sch__order_ranks(ev, j, sch__topology(st, p), alloc, count);
	run->alloc = alloc;
	run->alloc_count = run->open = count;
	sch__imex_assign(ev, j, sch__topology(st, p));
	j->attempt = sch__next_attempt(j);
	j->exclusive = exclusive;
	j->cpus_total = 0;
	j->end_state = 0;
	j->start_usec = ev->now;
	backdate_start(ev, j);
	run->start_late_usec = ev->now - from_usec;
	run->start_moved_usec = 0;
	j->special_exit = false;
	j->end_usec = 0;
	j->end_pos = 0;
	run->start_pos = ev->at->pos;
	j->last_sched_usec = ev->now;
	sch__plan_clear(st, j);
	sch__job_set_resv(st, j, in ? in->row->name : NULL);
	run->resv_end_usec = sch__resv_job_end(st, in);
	sch__str_set(st, &j->partition, p->row->conf->name);
	store_granted(st, j, p);
	j->time_limit_sec = shorter_sec ? shorter_sec : limit_at_start(ev, j, p);
	sch__reason(st, j, REASON_None, NULL);
	sch__run_name_nodes(ev, run);
	run->preferred = sch__since(st, SCH_LEVEL_PREFERRED) && has_preferred_nodes(j);
	sch__steps_drop(ev, j->id, j->attempt);
	if (j->shape->grows)
		j->ntasks = 0;
	if (j->array) {
		if (!j->array->last_start_usec)
			sch__errands_add(ev, j, sch__mail_array_began(ev, j));
		j->array->last_start_usec = ev->now;
		sch__touch(st, &j->array->rec);
	}
	for (uint32_t i = 0; i < count; i++) {
		alloc[i].attempt = j->attempt;
		j->cpus_total += alloc[i].cpus - alloc[i].idle_cpus;
		j->ntasks += j->shape->grows ? alloc[i].tasks : 0;
		sch__hold_add(st, j, &alloc[i]);
	}
	note_never_frozen(ev, j);
	int64_t exempt = sch__preempt_exempt_sec(st, j);
	run->preempt_eligible_usec = exempt > 0 ? ev->now + exempt * SCH_USEC : 0;
	sch__job_set_state(ev, j, JOB_RUNNING);
	sch__power_job_started(ev, j, p);
	sch__errand_begin(ev, j);
	sch__due_set(st, j);
	sch__depend_index(st, j, false);
	sch__depend_parent(ev, j);
	st->cluster->jobs_started++;
}

/* ---- failure of nodes ---- */

static int64_t varint_value(const struct mu_pb_field *field)
{
	const uint8_t *end = field->whole.data + field->whole.len;
	uint64_t tag, value = 0;

	(void)mu_varint_read(mu_varint_read(field->whole.data, end, &tag), end, &value);
	return (int64_t)value;
}

static int64_t step_last_usec(const struct sch_state *st, const struct sch_step *s)
{
	struct mu_view rest = {s->bytes, s->len};
	struct mu_pb_field field;
	int64_t usec = 0;
	bool has_lost_srun = false, has_parts = false;

	while (mu_pb_next(&rest, &field)) {
		if (field.number == PB_StepRow_start_usec || field.number == PB_StepRow_end_usec)
			usec = MU_MAX(usec, varint_value(&field));
		if (field.number == PB_StepRow_srun_lost)
			has_lost_srun = varint_value(&field);
		if (field.number == PB_StepRow_result_of_parts)
			has_parts = varint_value(&field);
	}
	bool is_guess = has_lost_srun && !(has_parts && sch__since(st, SCH_LEVEL_ENCLOSED_STEPS));

	return is_guess ? 0 : usec;
}

int64_t sch__steps_last_usec(const struct sch_state *st, const struct sch_job *j)
{
	int64_t usec = 0;
	uint8_t key[12];

	sch__step_key(key, j->id, j->attempt, 0);
	const struct sch_step *s = mu_map_seek(&st->steps, key, sizeof key, 0, NULL, NULL);

	while (s && s->job == j->id && s->attempt == j->attempt) {
		int64_t step_usec = s->step == MU_STEP_EXTERN ? 0 : step_last_usec(st, s);

		usec = MU_MAX(usec, step_usec);
		sch__step_key(key, j->id, j->attempt, s->step);
		s = mu_map_seek(&st->steps, key, sizeof key, 1, NULL, NULL);
	}
	return usec;
}

/* The last sign of life of J's run if all of its nodes have stopped responding, and otherwise 0. */
static int64_t last_contact_usec(const struct sch_state *st, const struct sch_job *j)
{
	int64_t usec = 0;

	for (uint32_t k = 0; k < sch__het_size(j); k++) {
		const struct sch_job *part = sch__het_part(st, j, k);

		for (uint32_t i = 0; part && part->run && i < part->run->alloc_count; i++) {
			const struct sch_node *n = part->run->alloc[i].node;

			if (!n || !(n->row->flags & NODE_FLAG_NO_RESPOND) || !n->row->heard_usec)
				return 0;
			usec = MU_MAX(usec, n->row->heard_usec);
		}
	}
	usec = MU_MAX(usec, sch__run_since(j) + 1);
	return MU_MAX(usec, sch__steps_last_usec(st, j));
}

/* The run of J has just been given up. Nobody pays for the time in which the controllers waited for its nodes. */
static void end_at_last_contact(struct sch_ev *ev, struct sch_job *j)
{
	int64_t usec = last_contact_usec(ev->st, j);

	if (!usec)
		return;
	sch__job_backdate_end(ev, j, usec);
	for (uint32_t k = 0; k < sch__het_size(j); k++) {
		struct sch_job *part = sch__het_part(ev->st, j, k);

		if (part && part->state == JOB_COMPLETING && part->end_pos == ev->at->pos)
			part->run->recovery.silent_usec = ev->now - part->end_usec;
	}
}

void sch__job_node_failed(struct sch_ev *ev, struct sch_job *j, const struct sch_node *n)
{
	struct sch_alloc *a = sch__alloc_on(j, j->attempt, n);
	if (!a || a->lost || a->released)
		return;
	if (sch__shrink_failed(ev, j, a))
		a = sch__alloc_on(j, j->attempt, n);
	a->lost = true;
	if (sch__is_left(j, a)) { /* It goes on elsewhere. */
		sch__hold_leave(ev->st, j, a, false);
		sch__touch(ev->st, &j->rec);
		return;
	}
	j->run->open--;
	sch__touch(ev->st, &j->rec);
	if (sch__lives(j)) {
		if (!sch__in_grace_time(ev->st, j))
			sch__str_set(ev->st, &j->run->end_detail,
				     mu_arena_printf(ev->arena, "node %s failed", n->row->name));
		sch__loss_record(ev, j, n);
		sch__job_ending(ev, j, SCH_END_NODE_LOST);
		if (sch__since(ev->st, SCH_LEVEL_LAST_CONTACT))
			end_at_last_contact(ev, j);
	} else {
		sch__loss_revise_end(ev, j, a);
	}
	if (a == j->run->alloc)
		sch__steps_close(ev, j);
	sch__job_settle_all(ev, j);
}

/* The node, or its fencing, says that nothing of A is left. */
void sch__alloc_released(struct sch_ev *ev, struct sch_job *j, struct sch_alloc *a)
{
	struct sch_state *st = ev->st;
	struct sch_node *n = a->node;
	bool left = sch__is_left(j, a);
	if (!a->lost && !left)
		j->run->open--;
	sch__hold_end(st, j, a);
	sch__survivors_review(st, n);
	if (a == j->run->alloc)
		sch__steps_close(ev, j);
	if (left)
		sch__run_left_drop(st, j->run, (uint32_t)(a - j->run->left));
	sch__node_completing(st, n);
	sch__job_settle_all(ev, j);
	sch__tomb_in(st, j);
}

/* ---- steps ---- */

static struct sch_step *step_new(struct sch_state *st, const Mu__StepRow *row)
{
	size_t len = mu__step_row__get_packed_size(row);
	struct sch_step *s = sch__alloc(st, sizeof(*s) + len);
	s->rec.kind = SCH_ROW_STEP;
	s->rec.change = UINT32_MAX;
	s->job = row->job;
	s->attempt = row->attempt;
	s->step = row->step;
	s->len = (uint32_t)len;
	s->ended = mu_job_state_ended(row->state);
	mu__step_row__pack(row, s->bytes);
	return s;
}

/* ROW comes from an agent that did not hear from srun. It has lost srun, or has ended the step with its job. */
static void keep_result_of_srun(Mu__StepRow *row, const Mu__StepRow *stored)
{
	if (!stored || !stored->result_of_srun)
		return;
	SCH_SET(row, result_of_srun, true);
	SCH_SET(row, srun_lost, false);
	SCH_SET(row, interrupted, stored->interrupted);
	if (stored->state != JOB_CANCELLED)
		SCH_SET(row, has_canceller, false);
	SCH_SET(row, state, stored->state);
	SCH_SET(row, start_usec, stored->start_usec);
	SCH_SET(row, end_usec, stored->end_usec);
	SCH_SET(row, exit_code, stored->exit_code);
	SCH_SET(row, exit_signal, stored->exit_signal);
	row->usage = stored->usage;
	row->first_failure = stored->first_failure;
}

void sch__step_put(struct sch_state *st, struct sch_job *j, uint32_t attempt, const Mu__StepRow *row)
{
	uint8_t key[12];
	Mu__StepRow own = *row;
	SCH_SET(&own, job, j->id);
	SCH_SET(&own, attempt, attempt);
	SCH_SET(&own, step, row->step);
	SCH_SET(&own, state, row->state);
	if (!sch__since(st, SCH_LEVEL_UPDATES))
		own.request = NULL;
	if (!sch__since(st, SCH_LEVEL_RESUME))
		own.first_failure = NULL;
	if (!sch__since(st, SCH_LEVEL_TASK_LAYOUT)) {
		SCH_SET(&own, first_port, 0);
		SCH_SET(&own, port_count, 0);
	}
	sch__step_key(key, j->id, attempt, row->step);
	struct sch_step *old = mu_map_get(&st->steps, key, sizeof(key));
	MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};
	if (old && old->ended)
		keep_result_of_srun(&own, (Mu__StepRow *)mu_pb_unpack(&mu__step_row__descriptor, old->bytes, old->len, &arena));
	struct sch_step *s = step_new(st, &own);
	if (old) {
		sch__retouch(st, &old->rec, &s->rec);
		sch__free(st, old, sizeof(*old) + old->len);
	}
	mu_map_put(&st->steps, key, sizeof(key), s);
	sch__touch(st, &s->rec);
	if (row->step == MU_STEP_BATCH || row->step == MU_STEP_EXTERN || !j->run || attempt != j->attempt)
		return;
	if (row->srun_lost && !row->result_of_parts) /* Its status is a guess. */
		return;
	if (own.exit_code <= j->run->derived_code && own.exit_signal <= j->run->derived_signal)
		return; /* A wide job's row is costly to write. */
	if (own.exit_code > j->run->derived_code)
		j->run->derived_code = own.exit_code;
	if (own.exit_signal > j->run->derived_signal)
		j->run->derived_signal = own.exit_signal;
	sch__touch(st, &j->rec);
}

int sch__step_load(struct sch_state *st, const Mu__StepRow *row)
{
	uint8_t key[12];
	sch__step_key(key, row->job, row->attempt, row->step);
	if (!sch__job(st, row->job) || mu_map_get(&st->steps, key, sizeof(key)))
		return MU_ECORRUPT;
	struct sch_step *s = step_new(st, row);
	mu_map_put(&st->steps, key, sizeof(key), s);
	return 0;
}

static Mu__StepRow *step_row(struct sch_ev *ev, const struct sch_step *s)
{
	return (Mu__StepRow *)mu_pb_unpack(&mu__step_row__descriptor, s->bytes, s->len, ev->arena);
}

bool sch__step_has_ended(struct sch_ev *ev, uint32_t job, uint32_t attempt, uint32_t step)
{
	uint8_t key[12];
	sch__step_key(key, job, attempt, step);
	const struct sch_step *s = mu_map_get(&ev->st->steps, key, sizeof(key));
	const Mu__StepRow *row = s ? step_row(ev, s) : NULL;
	return row && mu_job_state_ended(row->state);
}

/* Only the batch host reports steps. If it reports after all, its rows replace those written here. */
void sch__steps_close(struct sch_ev *ev, struct sch_job *j)
{
	const struct sch_alloc *host = j->run->alloc;
	uint8_t key[12];
	if (!sch__since(ev->st, SCH_LEVEL_STEP_RECORDS) || !j->run->alloc_count || !(host->lost || host->released))
		return;
	sch__step_key(key, j->id, j->attempt, 0);
	const struct sch_step *s = mu_map_seek(&ev->st->steps, key, sizeof(key), 0, NULL, NULL);
	for (; s && s->job == j->id && s->attempt == j->attempt;
	     s = mu_map_seek(&ev->st->steps, key, sizeof(key), 1, NULL, NULL)) {
		Mu__StepRow *row = s->ended ? NULL : step_row(ev, s);
		sch__step_key(key, j->id, j->attempt, s->step);
		if (!row)
			continue;
		int64_t end_usec = j->end_usec ? j->end_usec : ev->now;
		SCH_SET(row, state, host->lost ? JOB_NODE_FAIL : JOB_CANCELLED);
		SCH_SET(row, end_usec, end_usec > row->start_usec ? end_usec : row->start_usec);
		sch__step_put(ev->st, j, j->attempt, row);
	}
}
