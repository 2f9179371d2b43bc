/* exec/agent/launch/phase_report.c: see phase_report.h. */
#include "exec/agent/launch/phase_report.h"

#include "exec/agent/runtime/attempt_record.h"
#include "exec/common/spool.h"

enum { NOTABLE_USEC = 3000000 };

/* The last report of this process about a run. */
struct phase_report {
	uint64_t register_pos; /* Controllers that ask for a new registration may have lost the report. */
	bool is_unanswered;
	bool has_failed;
};

static int64_t phase_age_usec(const struct agent_attempt *t)
{
	return exe_boot_usec() - t->record->phase_since_boot_usec;
}

static bool is_due(const struct agent *a, const struct agent_attempt *t)
{
	const struct phase_report *last = t->phase_report;
	uint32_t phase = t->record->phase;

	if (t->discarded || phase == RUN_PHASE(ENDED))
		return false;
	if (!t->record->sent_phase)
		return phase != RUN_PHASE(RUNNING) && phase_age_usec(t) >= NOTABLE_USEC;
	if (phase != t->record->sent_phase)
		return true;
	return !last || last->has_failed || last->register_pos != a->register_pos;
}

/* An agent that dies after sending must know that it has a phase to correct. */
static void note_sending(const struct agent *a, struct agent_attempt *t)
{
	bool is_first = !t->record->sent_phase;

	t->record->has_sent_phase = true;
	t->record->sent_phase = t->record->phase;
	if (is_first)
		agent_attempt_save(t, false);
	if (!t->phase_report)
		t->phase_report = mu_arena_alloc(&t->arena, sizeof *t->phase_report);
	*t->phase_report = (struct phase_report){.register_pos = a->register_pos, .is_unanswered = true};
}

void phase_report_add(struct agent *a, Mu__ReportAsk *report, struct mu_arena *arena)
{
	for (struct agent_attempt *t = a->attempt;
	     t && report->n_ended + report->n_steps < AGENT_REPORT_BATCH; t = t->next) {
		if (!is_due(a, t))
			continue;
		Mu__StepsReported r = MU__STEPS_REPORTED__INIT;

		note_sending(a, t);
		r.has_job = r.has_attempt = r.has_run_phase = r.has_run_phase_since_usec = true;
		r.job = t->order->job;
		r.attempt = t->order->attempt;
		r.run_phase = t->record->phase;
		r.run_phase_since_usec = exe_wall_usec() - phase_age_usec(t);
		report->steps[report->n_steps++] = mu_arena_dup(arena, &r, sizeof r);
	}
}

void phase_report_answered(struct agent_attempt *t, bool done)
{
	struct phase_report *last = t->phase_report;

	if (!last || !last->is_unanswered)
		return;
	last->is_unanswered = false;
	last->has_failed = !done;
}
