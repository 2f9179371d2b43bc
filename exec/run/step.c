/* exec/run/step.c: see step.h. */
#include "exec/run/step.h"

#include <assert.h>
#include <sys/param.h>

#include "exec/common/shepherd.h"
#include "proto/value/states.h"

#define TO(name) (1u << STEP_PHASE(name))

static const unsigned successors[] = {
    [STEP_PHASE(STARTING)] = TO(RUNNING) | TO(STOPPING) | TO(KILLING),
    [STEP_PHASE(RUNNING)] = TO(STOPPING) | TO(KILLING),
    [STEP_PHASE(STOPPING)] = TO(KILLING),
    [STEP_PHASE(KILLING)] = TO(DRAINING),
    [STEP_PHASE(DRAINING)] = TO(ENDED),
    [STEP_PHASE(ENDED)] = 0,
};

static void enter(struct step_plan *plan, Mu__StepPhase phase)
{
	assert(successors[plan->record.phase] & 1u << phase);
	plan->record.phase = phase;
	plan->has_changed = true;
}

/* Whether that time has come. If not, the plan asks for a call then. */
static bool is_due(struct step_plan *plan, int64_t usec, int64_t now_usec)
{
	if (usec > now_usec)
		plan->wake_usec = MIN(plan->wake_usec, usec);
	return usec <= now_usec;
}

static void keep_first_cause(struct step_plan *plan, struct run_cause cause)
{
	if (plan->record.cause != END_NONE || cause.cause == END_NONE)
		return;
	plan->record.cause = cause.cause;
	plan->record.by_uid = cause.by_uid;
	plan->has_changed = true;
}

static struct run_cause find_cause(struct step_plan *plan, const struct step_facts *facts, int64_t now_usec)
{
	if (facts->request.is_set)
		return facts->request;
	if (facts->deadline_usec && is_due(plan, facts->deadline_usec, now_usec))
		return (struct run_cause){.is_set = true, .cause = END_TIME_LIMIT};
	if (facts->srun_awaited_usec && is_due(plan, facts->srun_awaited_usec + RUN_RECONNECT_USEC, now_usec))
		return (struct run_cause){
		    .is_set = true, .cause = END_CANCEL, .by_uid = facts->owner_uid, .at_once = true};
	return (struct run_cause){0};
}

static void in_active(struct step_plan *plan, const struct step_facts *facts, int64_t now_usec)
{
	struct run_cause cause = find_cause(plan, facts, now_usec);

	if (!facts->has_tasks) {
		enter(plan, STEP_PHASE(KILLING));
	} else if (cause.is_set) {
		keep_first_cause(plan, cause);
		plan->record.kill_boot_usec = cause.at_once ? 0 : now_usec + facts->kill_wait_usec;
		enter(plan, STEP_PHASE(STOPPING));
	} else if (facts->runs_program && plan->record.phase == STEP_PHASE(STARTING)) {
		enter(plan, STEP_PHASE(RUNNING));
	}
}

static void in_stopping(struct step_plan *plan, const struct step_facts *facts, int64_t now_usec)
{
	if (!facts->was_terminated) {
		plan->action = STEP_DO_TERMINATE;
		return;
	}
	if (facts->request.at_once)
		plan->record.kill_boot_usec = 0;
	if (!facts->has_tasks || is_due(plan, plan->record.kill_boot_usec, now_usec))
		enter(plan, STEP_PHASE(KILLING));
}

/* The step ends here, however long a reader takes for its last output. */
static void begin_draining(struct step_plan *plan, int64_t now_usec)
{
	enter(plan, STEP_PHASE(DRAINING));
	plan->record.has_empty_boot_usec = true;
	plan->record.empty_boot_usec = now_usec;
}

void step_next(const Mu__StepRecord *record, const struct step_facts *facts, int64_t now_usec,
	       struct step_plan *ret)
{
	*ret = (struct step_plan){.record = *record, .wake_usec = RUN_NEVER};
	if (step_has_ended(record))
		return;
	keep_first_cause(ret, facts->notice);
	if (ret->has_changed)
		return;
	switch (record->phase) {
	case STEP_PHASE(STOPPING):
		in_stopping(ret, facts, now_usec);
		break;
	case STEP_PHASE(KILLING):
		if (facts->is_empty)
			begin_draining(ret, now_usec);
		else
			ret->action = STEP_DO_KILL;
		break;
	case STEP_PHASE(DRAINING):
		if (facts->has_status)
			enter(ret, STEP_PHASE(ENDED));
		else if (!facts->has_output)
			ret->action = STEP_DO_FINISH;
		break;
	default:
		in_active(ret, facts, now_usec);
	}
	assert(!ret->has_changed || ret->action == STEP_DO_NOTHING);
}

struct run_cause step_request_of_run(const Mu__AttemptRecord *run, const struct run_facts *facts,
				     bool has_srun)
{
	/* Other nodes hear of any other cause, and of a lost holder, only when this one has reported the end. */
	bool ends_everywhere =
	    exe_cause_is_everywhere(run->end_cause) && facts->holder.state != RUN_HOLDER_LOST;

	return (struct run_cause){.is_set = true,
				  .cause = run->end_cause == END_NONE ? END_JOB_OVER : run->end_cause,
				  .by_uid = run->end_by_uid,
				  .at_once = run->end_at_once || !has_srun || !ends_everywhere};
}
