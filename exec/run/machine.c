/* exec/run/machine.c: see machine.h. */
#include "exec/run/machine.h"

#include <assert.h>
#include <signal.h>
#include <sys/param.h>

#include "exec/common/shepherd.h"
#include "proto/value/failure.h"
#include "proto/value/signals.h"
#include "proto/value/states.h"

#define USEC INT64_C(1000000)
#define TO(name) (1u << RUN_PHASE(name))

enum {
	/* A report is repeated, because it may be lost or cross a change of the limit. */
	LIMIT_REPORT_SEC = 4,
	/* A longer delay is an outage or a clock step, which must not use up the job's time. */
	ORDER_AGE_MAX_SEC = 30,
	/* An srun that does reconnect can report its own exit code within this time. */
	SRUN_RETURN_SEC = 2,
};

static const struct {
	unsigned successors;
	enum run_action work;
} phases[] = {
    [RUN_PHASE(ACCEPTED)] = {TO(PROLOG) | TO(WAITING) | TO(STOPPING), RUN_DO_NOTHING},
    [RUN_PHASE(PROLOG)] = {TO(WAITING) | TO(STOPPING), RUN_DO_PROLOG},
    [RUN_PHASE(WAITING)] = {TO(RUNNING) | TO(STOPPING), RUN_DO_LAUNCH},
    [RUN_PHASE(RUNNING)] = {TO(STOPPING), RUN_DO_ADOPT},
    [RUN_PHASE(STOPPING)] = {TO(CLEANING), RUN_DO_NOTHING},
    [RUN_PHASE(CLEANING)] = {TO(EPILOG) | TO(CHECKING) | TO(REMOVING), RUN_DO_CLEAN},
    [RUN_PHASE(EPILOG)] = {TO(CHECKING) | TO(REMOVING), RUN_DO_EPILOG},
    [RUN_PHASE(CHECKING)] = {TO(REMOVING), RUN_DO_CHECK},
    [RUN_PHASE(REMOVING)] = {TO(ENDED), RUN_DO_REMOVE},
    [RUN_PHASE(ENDED)] = {0, RUN_DO_NOTHING},
};

/* One call of run_next. */
struct decision {
	struct run_plan *plan;
	Mu__AttemptRecord *record; /* that of the plan */
	const Mu__AttemptOrder *order;
	const struct run_facts *facts;
	int64_t now_usec;
};

static void set_phase(Mu__AttemptRecord *record, Mu__RunPhase phase, int64_t now_usec)
{
	record->has_phase = record->has_phase_since_boot_usec = true;
	record->phase = phase;
	record->phase_since_boot_usec = now_usec;
}

static void enter(struct decision *d, Mu__RunPhase phase)
{
	assert(phases[d->record->phase].successors & 1u << phase);
	assert((phase >= RUN_PHASE(STOPPING)) == (d->record->ending != 0));
	set_phase(d->record, phase, d->now_usec);
	d->plan->has_changed = true;
}

/* Whether that time has come. If not, the plan asks for a call then. */
static bool is_due(struct decision *d, int64_t usec)
{
	if (usec <= d->now_usec)
		return true;
	d->plan->wake_usec = MIN(d->plan->wake_usec, usec);
	return false;
}

/* Asks for the work of the phase if it is due. Returns whether that work is over. */
static bool pursue_work(struct decision *d)
{
	const struct run_work *work = &d->facts->work;

	assert(phases[d->record->phase].work != RUN_DO_NOTHING);
	if (work->state == RUN_WORK_DONE || work->state == RUN_WORK_FAILED)
		return true;
	if (work->state == RUN_WORK_NOT_BEGUN || (work->retry_usec && is_due(d, work->retry_usec)))
		d->plan->action = phases[d->record->phase].work;
	return false;
}

int64_t run_order_age_usec(const Mu__AttemptRecord *record)
{
	return MAX(record->order_age_usec, record->begin_mono_usec - record->start_boot_usec);
}

/* ---- the time limit ---- */

/* When the run reaches its time limit. RUN_NEVER if it has none, or is suspended. */
static int64_t time_limit_usec(const Mu__AttemptRecord *record)
{
	const Mu__AttemptOrder *order = record->order;

	if (order->time_limit_sec <= 0 || order->time_limit_sec > RUN_NEVER / USEC / 2 || order->suspended)
		return RUN_NEVER;
	return record->start_boot_usec + order->suspended_usec + order->time_limit_sec * USEC;
}

int64_t run_deadline_usec(const Mu__AttemptRecord *record)
{
	int64_t limit_usec = time_limit_usec(record);

	if (limit_usec == RUN_NEVER || record->order->over_time_sec == UINT32_MAX)
		return RUN_NEVER;
	return limit_usec + record->order->over_time_sec * USEC;
}

/* The time of --signal, for a run that is running. A script first gets the time to set its trap. */
static int64_t warning_usec(const Mu__AttemptRecord *record)
{
	const Mu__JobSpec *spec = record->order->spec;
	int64_t limit_usec = time_limit_usec(record);

	if (!spec->signal_number || record->warned || limit_usec == RUN_NEVER)
		return RUN_NEVER;
	return MAX(limit_usec - spec->signal_before_sec * USEC,
		   record->phase_since_boot_usec + MU_SIGNAL_EARLIEST_SEC * USEC);
}

static bool must_report_limit(struct decision *d)
{
	int64_t last_usec = d->facts->limit_report_usec;

	if (d->record->ending || !d->order->batch_host)
		return false;
	if (!is_due(d, run_deadline_usec(d->record)))
		return false;
	return !last_usec || is_due(d, last_usec + LIMIT_REPORT_SEC * USEC);
}

/* ---- the cause of the end ---- */

static struct run_cause gently(uint32_t cause, uint32_t by_uid)
{
	return (struct run_cause){.is_set = true, .cause = cause, .by_uid = by_uid};
}

static struct run_cause at_once(uint32_t cause)
{
	return (struct run_cause){.is_set = true, .cause = cause, .at_once = true};
}

static bool script_is_lost(const struct decision *d)
{
	if (d->facts->script == RUN_SCRIPT_ABSENT)
		return run_has_script(d->order) && run_is_running(d->record);
	return d->facts->script == RUN_SCRIPT_LOST;
}

static bool has_result_of_absent_srun(const struct decision *d)
{
	return d->facts->holder.state == RUN_HOLDER_ABSENT && d->record->has_srun_code;
}

static int64_t holder_due_usec(const struct decision *d)
{
	const struct run_facts *facts = d->facts;
	int64_t since_usec = facts->holder.since_usec;

	if (facts->holder.state == RUN_HOLDER_PRESENT || !run_is_running(d->record))
		return RUN_NEVER;
	if (facts->holder.state == RUN_HOLDER_LOST)
		return since_usec + facts->holder.wait_usec;
	if (has_result_of_absent_srun(d))
		return MIN(since_usec + SRUN_RETURN_SEC * USEC, run_deadline_usec(d->record));
	if (facts->holder.state == RUN_HOLDER_ABSENT && facts->has_live_steps)
		return RUN_NEVER;
	if (facts->holder.state == RUN_HOLDER_ABSENT)
		since_usec = MAX(since_usec, facts->live_step_usec);
	/* A holder learns of its allocation from a controller, and can claim it once the Prolog has run. */
	since_usec = MAX(since_usec, MAX(facts->cut_off_usec, d->record->phase_since_boot_usec));
	return since_usec + facts->holder.wait_usec;
}

static struct run_cause give_up_holder(struct decision *d)
{
	if (!has_result_of_absent_srun(d))
		return gently(END_CANCEL, d->order->uid);
	d->record->has_release_code = true;
	d->record->release_code = d->record->srun_code;
	return gently(END_NONE, d->order->uid);
}

/* What Muster has begun comes before what the processes did, which may be its effect. */
static struct run_cause find_cause(struct decision *d)
{
	const struct run_facts *facts = d->facts;

	if (d->order->phase == MU__PHASE__PHASE_END && d->order->ends_at_once)
		return at_once(d->order->end_cause);
	if (d->order->phase == MU__PHASE__PHASE_END)
		return gently(d->order->end_cause, d->order->end_by_uid);
	if (facts->step_hit_job_limit)
		return gently(END_TIME_LIMIT, 0);
	if (facts->request.is_set)
		return facts->request;
	if (facts->script == RUN_SCRIPT_ENDED)
		return gently(facts->script_end->cause, facts->script_end->by_uid);
	if (facts->has_rebooted || script_is_lost(d))
		return at_once(END_NODE_FAIL);
	if (is_due(d, holder_due_usec(d)))
		return give_up_holder(d);
	return (struct run_cause){0};
}

static void store_cause(struct decision *d, struct run_cause cause)
{
	Mu__AttemptRecord *record = d->record;

	assert(cause.is_set && !exe_cause_is_everywhere(record->end_cause));
	record->has_ending = record->has_end_cause = record->has_end_by_uid = true;
	record->ending = true;
	record->end_cause = cause.cause;
	record->end_by_uid = cause.by_uid;
	record->has_end_at_once = record->end_at_once = cause.at_once;
	d->plan->has_changed = true;
}

/* Whether the run had its result before the node went down. A shutdown ends a script by a signal. */
static bool ended_before_reboot(const struct decision *d)
{
	const Mu__StepEnd *end = d->facts->script_end;

	if (exe_cause_is_everywhere(d->record->end_cause) || d->record->has_release_code)
		return true;
	if (d->facts->script != RUN_SCRIPT_ENDED || end->cause != END_NONE || end->exit_signal)
		return false;
	return end->exit_code != 128 + SIGTERM && end->exit_code != 128 + SIGKILL;
}

/* A run without a script has no step daemon that measures its end. Its report may have to wait for a controller. */
static void store_end_time(struct decision *d)
{
	const struct run_facts *facts = d->facts;
	int64_t end_usec = d->now_usec;

	if (facts->script != RUN_SCRIPT_ABSENT || facts->has_rebooted || d->record->has_end_boot_usec)
		return;
	if (facts->holder.state == RUN_HOLDER_LOST && d->order->phase != MU__PHASE__PHASE_END)
		end_usec = facts->holder.since_usec;
	d->record->has_end_boot_usec = true;
	d->record->end_boot_usec = end_usec;
}

static void decide_cause(struct decision *d)
{
	if (!d->record->ending) {
		struct run_cause cause = find_cause(d);

		if (!cause.is_set)
			return;
		store_cause(d, cause);
		store_end_time(d);
		if (d->record->phase != RUN_PHASE(PROLOG))
			enter(d, RUN_PHASE(STOPPING));
	}
	if (d->facts->has_rebooted && d->record->end_cause != END_NODE_FAIL && !ended_before_reboot(d))
		store_cause(d, at_once(END_NODE_FAIL));
}

struct run_exit run_exit_status(const Mu__AttemptRecord *record, const struct run_facts *facts)
{
	const Mu__AttemptOrder *order = record->order;
	bool holder_told_controllers = !order->spec->batch && record->end_cause == END_JOB_OVER;

	if (!order->batch_host || order->het_offset || holder_told_controllers)
		return (struct run_exit){order->exit_code, order->exit_signal};
	if (facts->script == RUN_SCRIPT_ENDED)
		return (struct run_exit){facts->script_end->exit_code, facts->script_end->exit_signal};
	return (struct run_exit){(int32_t)(record->release_code & 0xff),
				 (int32_t)(record->release_code >> 8)};
}

/* ---- the phases ---- */

static void note_failed_prolog(struct decision *d)
{
	Mu__AttemptRecord *record = d->record;

	record->drain = "Prolog error";
	record->has_failure = true;
	record->failure = MU_FAILURE_PROLOG;
	if (record->ending)
		return;
	store_cause(d, at_once(END_LAUNCH_FAILED));
	store_end_time(d);
}

static void in_prolog(struct decision *d)
{
	if (!d->facts->has_rebooted && !pursue_work(d))
		return;
	if (d->facts->work.state == RUN_WORK_FAILED)
		note_failed_prolog(d);
	enter(d, d->record->ending ? RUN_PHASE(STOPPING) : RUN_PHASE(WAITING));
}

static void in_waiting(struct decision *d)
{
	bool was_launched = d->facts->script == RUN_SCRIPT_RUNNING;

	if (was_launched || (!d->order->wait_nodes && pursue_work(d)))
		enter(d, RUN_PHASE(RUNNING));
}

static void in_running(struct decision *d)
{
	if (!pursue_work(d))
		return;
	if (d->facts->order_is_new)
		d->plan->action = RUN_DO_FOLLOW;
	else if (d->order->signal_seq > d->record->signal_seq)
		d->plan->action = RUN_DO_SIGNAL;
	else if (is_due(d, warning_usec(d->record)))
		d->plan->action = RUN_DO_WARN;
}

static void stop_steps(struct decision *d)
{
	/* A signal may have been sent just before scancel. */
	if (d->order->signal_number && d->order->signal_seq > d->record->signal_seq)
		d->plan->action = RUN_DO_SIGNAL;
	else if (!d->facts->kill_usec)
		d->plan->action = RUN_DO_STOP;
	else if (is_due(d, d->facts->kill_usec))
		d->plan->action = RUN_DO_KILL;
}

static void in_stopping(struct decision *d)
{
	if (!d->facts->kill_usec) /* It has no step, but may have an salloc. */
		d->plan->action = RUN_DO_STOP;
	else if (is_due(d, d->facts->hold_usec))
		enter(d, RUN_PHASE(CLEANING));
}

static bool needs_health_check(const struct decision *d)
{
	struct run_exit status = run_exit_status(d->record, d->facts);
	bool ended_by_itself = d->record->end_cause == END_NONE || d->record->end_cause == END_JOB_OVER;
	bool has_failed = ended_by_itself && (status.code || status.signal);

	if (!d->facts->has_health_check || d->record->drain)
		return false;
	return d->order->check_health || (d->order->check_after_failure && has_failed);
}

static void pass_epilog(struct decision *d)
{
	enter(d, needs_health_check(d) ? RUN_PHASE(CHECKING) : RUN_PHASE(REMOVING));
}

static void in_cleaning(struct decision *d)
{
	if (!pursue_work(d))
		return;
	if (d->facts->has_epilog && d->record->end_cause != END_NO_SUCH_ATTEMPT && !d->record->ended_before)
		enter(d, RUN_PHASE(EPILOG));
	else
		pass_epilog(d);
}

static void in_epilog(struct decision *d)
{
	if (!pursue_work(d))
		return;
	if (d->facts->work.state == RUN_WORK_FAILED) {
		d->record->drain = "Epilog error";
		d->record->has_epilog_failed = d->record->epilog_failed = true;
		d->record->has_drain_passes = d->record->drain_passes = false;
	}
	pass_epilog(d);
}

/* The record of an earlier release does not say whether a check is needed. */
static void in_checking(struct decision *d)
{
	bool is_needless = d->facts->work.state == RUN_WORK_NOT_BEGUN && !needs_health_check(d);

	if (!is_needless && !pursue_work(d))
		return;
	if (d->facts->work.state == RUN_WORK_FAILED)
		d->record->drain = "HealthCheckProgram error";
	enter(d, RUN_PHASE(REMOVING));
}

static void decide_phase(struct decision *d)
{
	switch (d->record->phase) {
	case RUN_PHASE(ACCEPTED):
		enter(d, d->facts->has_prolog ? RUN_PHASE(PROLOG) : RUN_PHASE(WAITING));
		break;
	case RUN_PHASE(PROLOG):
		in_prolog(d);
		break;
	case RUN_PHASE(WAITING):
		in_waiting(d);
		break;
	case RUN_PHASE(RUNNING):
		in_running(d);
		break;
	case RUN_PHASE(STOPPING):
		in_stopping(d);
		break;
	case RUN_PHASE(CLEANING):
		in_cleaning(d);
		break;
	case RUN_PHASE(EPILOG):
		in_epilog(d);
		break;
	case RUN_PHASE(CHECKING):
		in_checking(d);
		break;
	default:
		assert(d->record->phase == RUN_PHASE(REMOVING));
		if (pursue_work(d))
			enter(d, RUN_PHASE(ENDED));
	}
}

void run_accept(Mu__AttemptRecord *record, int64_t age_usec, int64_t now_usec)
{
	record->has_begin_mono_usec = record->has_start_boot_usec = record->has_signal_seq = true;
	record->begin_mono_usec = record->start_boot_usec = now_usec;
	record->has_order_age_usec = true;
	record->order_age_usec = MAX(age_usec, 0);
	if (age_usec > 0)
		record->start_boot_usec -= MIN(age_usec, ORDER_AGE_MAX_SEC * USEC);
	record->signal_seq = record->order->signal_seq;
	set_phase(record, record->ending ? RUN_PHASE(STOPPING) : RUN_PHASE(ACCEPTED), now_usec);
}

void run_next(const Mu__AttemptRecord *record, const struct run_facts *facts, int64_t now_usec,
	      struct run_plan *ret)
{
	struct decision d = {ret, &ret->record, record->order, facts, now_usec};

	assert(record->has_phase && record->order->spec);
	*ret = (struct run_plan){.record = *record, .wake_usec = RUN_NEVER};
	if (run_has_ended(record))
		return;
	decide_cause(&d);
	if (ret->has_changed)
		return;
	if (must_report_limit(&d))
		ret->action = RUN_DO_REPORT_LIMIT;
	/* In a later phase too, a new agent can find a step daemon that still has output for a slow srun. */
	else if (record->phase >= RUN_PHASE(STOPPING) && facts->has_live_steps)
		stop_steps(&d);
	else
		decide_phase(&d);
	assert(!ret->has_changed || ret->action == RUN_DO_NOTHING);
}
