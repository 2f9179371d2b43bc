/* exec/agent/runtime/run_request.c: see run_request.h. */
#include "exec/agent/runtime/run_request.h"

#include "exec/agent/runtime/run_failure.h"
#include "log/os/diag.h"
#include "proto/value/states.h"

static bool has_cause(const struct agent_attempt *t)
{
	return t->record->ending || t->facts.request.is_set;
}

void run_set_end_detail(struct agent_attempt *t, const char *detail)
{
	Mu__AttemptEnded ended = MU__ATTEMPT_ENDED__INIT;

	ended.detail = mu_arena_strdup(&t->arena, detail);
	t->record->ended = mu_arena_dup(&t->arena, &ended, sizeof ended);
}

void run_request_end(struct agent_attempt *t, uint32_t cause)
{
	if (!has_cause(t))
		t->facts.request =
		    (struct run_cause){.is_set = true, .cause = cause, .by_uid = t->order->uid};
}

void run_request_kill(struct agent_attempt *t, uint32_t cause, const char *detail)
{
	if (has_cause(t))
		return;
	t->facts.request = (struct run_cause){.is_set = true, .cause = cause, .at_once = true};
	if (detail)
		run_set_end_detail(t, detail);
}

void run_request_failure(struct agent_attempt *t, enum mu_failure failure, const char *detail)
{
	if (has_cause(t))
		return;
	diag_error("job %u run %u cannot be launched: %s", t->order->job, t->order->attempt, detail);
	run_failure_set(t, failure);
	run_request_kill(t, END_LAUNCH_FAILED, detail);
}
