/* sched/released/attempt_ended.c: see attempt_ended.h. */
#include "sched/released/attempt_ended.h"

#include "proto/config/conf.h"
#include "proto/value/failure.h"
#include "sched/fault/released/v4_launch.h"
#include "sched/fault/released_policy.h"
#include "sched/job/gpu_idle.h"
#include "sched/job/hardware_fault.h"
#include "sched/job/evolve_report.h"
#include "sched/job/evolve_attempt.h"
#include "sched/job/evolve_job.h"
#include "sched/job/preempt.h"
#include "sched/job/shrink.h"
#include "sched/job/step_parts.h"
#include "sched/fault/released/cleanup.h"
#include "sched/fault/released/evidence.h"
#include "sched/fault/released/launch.h"
#include "sched/fault/node_loss.h"
#include "sched/fault/released/quick_failure.h"
#include "sched/record/intern.h"
#include "sched/state/checkpoint.h"
#include "sched/state/cluster.h"
#include "sched/state/digest.h"
#include "sched/state/het_lookup.h"
#include "sched/state/queue.h"
#include "sched/state/room.h"

enum { SIGNAL_KILL = 9, SIGNAL_TERM = 15 };
enum { LATE_REPORT_SEC = 3 };

static enum sch_end_cause reported_cause(const struct sch_state *st, const Mu__AttemptEnded *e)
{
	switch (e->cause) {
	case END_CANCEL:
		return SCH_END_CANCELLED;
	case END_TIME_LIMIT:
		return SCH_END_TIME_LIMIT;
	case END_OOM:
		return SCH_END_OUT_OF_MEMORY;
	case END_NODE_FAIL:
	case END_NO_SUCH_ATTEMPT:
		return SCH_END_NODE_LOST;
	case END_PREEMPT:
		return SCH_END_PREEMPT_REQUEUE;
	case END_DEADLINE:
		return SCH_END_DEADLINE;
	case END_REQUEUE:
		return SCH_END_REQUEST_DISCARDED;
	case END_LAUNCH_FAILED:
		return SCH_END_LAUNCH_JOB;
	case END_SHEPHERD_LOST:
		return sch__since(st, SCH_LEVEL_BLAME) ? SCH_END_NODE_LOST : SCH_END_FAILED;
	default:
		break;
	}
	if (e->oom_kills)
		return SCH_END_OUT_OF_MEMORY;
	return e->exit_code || e->exit_signal ? SCH_END_FAILED : SCH_END_COMPLETED;
}

static void record_exit(struct sch_ev *ev, struct sch_job *j, const Mu__AttemptEnded *e, uint32_t end)
{
	j->run->exit_code = e->exit_code;
	j->run->exit_signal = e->exit_signal;
	j->run->span_usec = e->span_usec;
	if (end == JOB_OUT_OF_MEMORY && !e->exit_code && !e->exit_signal)
		j->run->exit_signal = 125; /* What people look for: 0:125. */
	if (e->detail && *e->detail)
		sch__str_set(ev->st, &j->run->end_detail, e->detail);
}

/* Charges the failed launch to the job, the node or neither. */
static enum sch_end_cause launch_cause(struct sch_ev *ev, struct sch_job *j, struct sch_node *n,
				       const Mu__AttemptEnded *e, const struct sch_end_facts *facts)
{
	enum sch_end_cause cause = sch__launch_failed(ev, j, n, e);
	bool cancels = facts->batch && !facts->allowed && facts->prolog_holds &&
		       !mu_conf_PrologFlags_ForceRequeueOnFail(sch__conf(ev->st));

	return (cause == SCH_END_PROLOG || cause == SCH_END_PROLOG_HELD) && cancels
		   ? SCH_END_PROLOG_NO_REQUEUE
		   : cause;
}

static struct sch_run_end launch_failed(struct sch_ev *ev, struct sch_job *j, struct sch_node *n,
					const Mu__AttemptEnded *e)
{
	if (!sch__since(ev->st, SCH_LEVEL_BLAME))
		return sch__v3_launch_failed(ev, j, n, e);
	struct sch_end_facts facts = sch__end_facts(ev->st, j);

	facts.unstarted = !j->het_offset && (e->batch || j->errands & SCH_ERRAND(READY));
	return sch__run_end(launch_cause(ev, j, n, e, &facts), &facts);
}

/* A report that had to wait for a controller does not lengthen the run. The node's wall clock is not used. */
static void use_measured_end(struct sch_ev *ev, struct sch_job *j, const Mu__AttemptEnded *e)
{
	int64_t room = j->end_usec - j->start_usec - LATE_REPORT_SEC * SCH_USEC;
	if (!sch__since(ev->st, SCH_LEVEL_BLAME) || !e->batch || j->het_offset || !e->has_launch_usec ||
	    e->span_usec <= 0 || e->span_usec >= room || e->launch_usec < 0 ||
	    e->launch_usec >= room - e->span_usec)
		return;
	int64_t end_usec = j->start_usec + e->launch_usec + e->span_usec;
	for (uint32_t k = 0; k < sch__het_size(j); k++) {
		struct sch_job *part = sch__het_part(ev->st, j, k);
		if (part && part->state == JOB_COMPLETING && end_usec < part->end_usec &&
		    end_usec > sch__run_since(part) && end_usec > part->run->resize_usec &&
		    end_usec > part->run->suspend_usec) {
			part->end_usec = end_usec;
			sch__touch(ev->st, &part->rec);
		}
	}
}

static bool names_code(const struct sch_state *st, enum mu_conf_key key, int32_t code)
{
	struct mu_bits codes = {0};
	bool yes = !mu_bits_parse(&codes, mu_conf_text(sch__conf(st), key), UINT8_MAX) &&
		   mu_bits_test(&codes, (uint32_t)code);
	mu_bits_free(&codes);
	return yes;
}

/* RequeueExit and RequeueExitHold name codes by which a failing script asks to run again. */
static enum sch_end_cause failure_cause(const struct sch_state *st, const struct sch_job *j,
					const Mu__AttemptEnded *e)
{
	if (e->exit_signal || !sch__job_requeues(st, j))
		return SCH_END_FAILED;
	if (names_code(st, MU_KEY_RequeueExitHold, e->exit_code))
		return SCH_END_EXIT_CODE_HOLD;
	return names_code(st, MU_KEY_RequeueExit, e->exit_code) ? SCH_END_EXIT_CODE : SCH_END_FAILED;
}

/* The node of the report could not do its part. */
static void ended_by_node(struct sch_ev *ev, struct sch_job *j, struct sch_node *n, const Mu__AttemptEnded *e)
{
	enum sch_end_cause cause = reported_cause(ev->st, e);
	bool lost = cause == SCH_END_NODE_LOST;
	if (lost && sch__since(ev->st, SCH_LEVEL_BLAME) &&
	    sch__shrink_failed(ev, j, sch__alloc_on(j, j->attempt, n)))
		return;
	record_exit(ev, j, e, JOB_FAILED);
	if (lost)
		sch__loss_record(ev, j, n);
	if (e->cause == END_LAUNCH_FAILED)
		sch__job_ending_as(ev, j, launch_failed(ev, j, n, e));
	else
		sch__job_ending(ev, j, cause);
}

static void script_ended(struct sch_ev *ev, struct sch_job *j, struct sch_node *n, const Mu__AttemptEnded *e)
{
	enum sch_end_cause cause = reported_cause(ev->st, e);
	if (cause == SCH_END_FAILED)
		cause = failure_cause(ev->st, j, e);
	struct sch_run_end end = sch__end_decide(ev->st, j, cause);
	/* Only a restore or recovery leaves a job running that its node has requeued or ended for another. */
	bool discarded = cause == SCH_END_PREEMPT_REQUEUE || cause == SCH_END_REQUEST_DISCARDED;
	if (discarded && !sch__since(ev->st, SCH_LEVEL_DISCARDED_PREEMPTION))
		end = sch__v4_discarded_end(cause);
	record_exit(ev, j, e, end.state);
	sch__launch_succeeded(ev, j, n, e);
	if (cause == SCH_END_COMPLETED) {
		j->launch_failures = 0;
	} else if (j->run->preempt_end_usec) { /* Warned, it went by itself. */
		sch__preempt_end(ev, j);
		return;
	}
	if (cause == SCH_END_EXIT_CODE || cause == SCH_END_EXIT_CODE_HOLD)
		j->special_exit = cause == SCH_END_EXIT_CODE_HOLD;
	sch__job_ending_as(ev, j, end);
	use_measured_end(ev, j, e);
	sch__quick_failure_weigh(ev, j, n, e);
}

/* The batch host's word ends the job; another node's does only when it could not do its part. */
static void ended_running(struct sch_ev *ev, struct sch_job *j, struct sch_node *n, const Mu__AttemptEnded *e)
{
	if (e->cause == END_LAUNCH_FAILED || e->cause == END_SHEPHERD_LOST || e->cause == END_NODE_FAIL ||
	    e->cause == END_NO_SUCH_ATTEMPT)
		ended_by_node(ev, j, n, e);
	else if (e->batch)
		script_ended(ev, j, n, e);
}

/* When the script ended, by the later of the node's two clocks. */
static int64_t script_end_usec(const struct sch_ev *ev, const struct sch_job *j, const Mu__AttemptEnded *e)
{
	int64_t start = j->start_usec ? j->start_usec : j->run->interrupted.start_usec;
	int64_t end = e->span_usec > 0 && e->span_usec < ev->now - start ? start + e->span_usec : ev->now;
	for (size_t i = 0; i < e->n_step; i++)
		if (e->step[i]->step == MU_STEP_BATCH && e->step[i]->end_usec > end)
			end = e->step[i]->end_usec;
	return end < ev->now ? end : ev->now;
}

/* True if the script came to its own end, and does not ask to run again. A shutdown sends TERM and KILL. */
static bool ran_to_its_end(const struct sch_state *st, const Mu__AttemptEnded *e)
{
	if (sch__reports_loss(st, e))
		return false;
	if (e->cause == END_OOM || e->cause == END_TIME_LIMIT)
		return true;
	if (e->cause != END_NONE || e->exit_signal == SIGNAL_KILL || e->exit_signal == SIGNAL_TERM)
		return false;
	return !e->exit_code || !(names_code(st, MU_KEY_RequeueExit, e->exit_code) ||
				  names_code(st, MU_KEY_RequeueExitHold, e->exit_code));
}

/* The controllers ended the job. After an outage they may have timed out one that had finished in time. */
static void ended_completing(struct sch_ev *ev, struct sch_job *j, const Mu__AttemptEnded *e)
{
	bool timed_out = sch__since(ev->st, SCH_LEVEL_BLAME) && j->end_state == JOB_TIMEOUT &&
			 e->has_launch_usec && ran_to_its_end(ev->st, e);
	for (uint32_t k = 0; timed_out && k < sch__het_size(j); k++) {
		struct sch_job *part = sch__het_part(ev->st, j, k);
		if (!part || part->state != JOB_COMPLETING || part->end_state != JOB_TIMEOUT)
			continue;
		struct sch_run_end end = sch__end_decide(ev->st, part, reported_cause(ev->st, e));
		struct sch_run_end requested = sch__end_stored(part);
		requested.state = end.state;
		sch__end_store(ev->st, part, requested.requeue ? requested : end);
	}
	record_exit(ev, j, e, j->end_state);
	if (timed_out)
		use_measured_end(ev, j, e);
}

/* The node of A has reported the end of the current run. */
static void confirm_end(struct sch_ev *ev, struct sch_job *j, struct sch_alloc *a, const Mu__AttemptEnded *e)
{
	if (!sch__since(ev->st, SCH_LEVEL_BLAME) || a->lost || a->confirmed)
		return;
	sch__loss_note_killed_tasks(ev->st, a, e);
	/* The script can fail because of a node's failed launch before that node's report arrives. */
	if (sch__reports_loss(ev->st, e) ||
	    (e->cause == END_LAUNCH_FAILED && e->failure && !e->exit_code && !e->exit_signal))
		sch__loss_revise_end(ev, j, a);
	if (e->failure == MU_FAILURE_STEP_START && sch__since(ev->st, SCH_LEVEL_EVIDENCE))
		sch__step_start_failed(ev, j, a, e);
	if (e->failure == MU_FAILURE_SPOOL && e->cause != END_LAUNCH_FAILED)
		sch__spool_failed(ev, j, a->node);
	a->confirmed = true;
}

/* The batch host was given up, and reports the end of the job's latest run after all. */
static void ended_late(struct sch_ev *ev, struct sch_job *j, const Mu__AttemptEnded *e)
{
	struct sch_state *st = ev->st;
	if (!sch__since(st, SCH_LEVEL_LATE_END) || !sch__job_interrupted(j) || !sch__job_is_batch(st, j) ||
	    !ran_to_its_end(st, e))
		return;
	int64_t end_usec = script_end_usec(ev, j, e);
	/* Its tasks on other nodes were killed when it was given up: a later end may be a result of that. */
	if ((j->run->alloc_count > 1 || j->het_count) && end_usec > j->end_usec)
		return;
	struct sch_run_end end = sch__end_decide(st, j, reported_cause(st, e));
	if (end.requeue) /* It failed and has a retry left, so its requeue stands. */
		return;
	if (j->run->failed_node &&
	    j->run->alloc[0].confirmed) /* This end was known, and another node is to blame. */
		return;
	if (sch__loss_explains_late_end(ev, j, end.state))
		return;
	for (uint32_t k = 0; k < sch__het_size(j); k++) {
		struct sch_job *part = sch__het_part(st, j, k);
		if (!part || !sch__job_interrupted(part))
			continue;
		sch__str_drop(st, &part->run->end_detail);
		record_exit(ev, part, e, end.state);
		sch__job_finish_late(ev, part, end, end_usec);
	}
}

/* The same where fencing or a registration has freed the batch host's resources already. False if the report is
 * not about such a run. */
static bool ended_after_release(struct sch_ev *ev, struct sch_job *j, const Mu__AttemptEnded *e)
{
	if (!sch__since(ev->st, SCH_LEVEL_LATE_END) || !e->batch || e->attempt != j->attempt ||
	    j->het_offset || !sch__job_interrupted(j) || !j->run->alloc_count || !j->run->alloc[0].lost ||
	    !sch__same(sch__text(j->run->batch_host), e->node) ||
	    sch__steps_check(ev, j, e->attempt, e->n_step))
		return false;
	for (size_t i = 0; i < e->n_step; i++)
		sch__step_put(ev->st, j, e->attempt, e->step[i]);
	ended_late(ev, j, e);
	return true;
}

int sch__v6_attempt_ended(struct sch_ev *ev)
{
	const Mu__AttemptEnded *e = ev->event->attempt_ended;
	struct sch_job *j = sch__job(ev->st, e->job);
	struct sch_node *n = sch__node(ev->st, e->node);
	ev->job = e->job;
	if (!j || !n)
		return sch__refuse(&ev->err, j ? MU_ENODENAME : MU_EJOBID);
	if (!sch__same(ev->author->node, e->node))
		return sch__refuse(&ev->err, MU_EPERM);
	struct sch_alloc *a = sch__alloc_on(j, e->attempt, n);
	if (!a && ended_after_release(ev, j, e))
		return 0;
	if (!a || !e->attempt)
		return mu_fail(&ev->err, MU_EVOID, "Job %u attempt %u holds nothing on %s", e->job,
			       e->attempt, e->node);
	if (e->attempt == j->attempt && j->errands & SCH_ERRAND(BOOT))
		return mu_fail(&ev->err, MU_EVOID, "Job %u has not begun: it waits for its nodes to boot",
			       e->job);
	int rc = sch__steps_check(ev, j, e->attempt, e->n_step);
	if (rc && !sch__since(ev->st, SCH_LEVEL_STEP_RECORDS))
		return rc;
	bool current = e->attempt == j->attempt && !sch__is_left(j, a);
	/* Of a heterogeneous job the first component alone has a script: its exit code is that of all. */
	bool batch = e->batch && current && !j->het_offset && j->run->batch_host &&
		     strcmp(j->run->batch_host->text, e->node) == 0;
	sch__touch(ev->st, &j->rec);
	if (!rc) /* also those of a run that was given up */
		sch__steps_store(ev, j, e);
	if (current) {
		sch__checkpoint_record(ev->st, j, e->checkpoint_sec, ev->now);
		e = sch__launch_report(ev, j, n, e);
	}
	bool ends_run = current && sch__lives(j);
	if (ends_run)
		ended_running(ev, j, n, e);
	else if (batch && j->state == JOB_COMPLETING && !a->lost)
		ended_completing(ev, j, e);
	else if (batch && a->lost)
		ended_late(ev, j, e);
	if (batch && e->unreachable_node && sch__since(ev->st, SCH_LEVEL_EVIDENCE))
		sch__step_blamed_node(ev, j, e);
	if (current)
		sch__gpu_usage_reported(ev, j, n, e->gpu_usage);
	else if (e->attempt == j->attempt)
		sch__gpu_usage_given_back(ev, j, n, e->gpu_usage);
	a = sch__alloc_on(j, e->attempt, n); /* It moves if the job goes on without the node. */
	if (current && !sch__is_left(j, a))
		confirm_end(ev, j, a, e);
	sch__cleanup_reported(ev, j, a, e, ends_run);
	if (current && !sch__is_left(j, a) && !a->lost)
		sch__hardware_judge_report(ev, j, n, e);
	if (e->released)
		sch__alloc_released(ev, j, a);
	return 0;
}
