/* exec/agent/launch/part_report.c: see part_report.h. */
#include "exec/agent/launch/part_report.h"

#include <sys/param.h>

void part_report_add(struct agent *a, Mu__ReportAsk *report, struct mu_arena *arena)
{
	for (struct agent_attempt *t = a->attempt;
	     t && report->n_ended + report->n_steps < AGENT_REPORT_BATCH; t = t->next) {
		size_t count = MIN(t->parts_unreported, t->record->n_part);
		Mu__StepsReported r = MU__STEPS_REPORTED__INIT;

		if (!count || t->record->ending || t->discarded)
			continue;
		r.has_job = r.has_attempt = true;
		r.job = t->order->job;
		r.attempt = t->order->attempt;
		r.part = t->record->part + t->record->n_part - count;
		r.n_part = count;
		t->parts_sent = t->parts_unreported;
		report->steps[report->n_steps++] = mu_arena_dup(arena, &r, sizeof r);
	}
}

void part_report_answered(struct agent_attempt *t, bool done)
{
	if (done)
		t->parts_unreported -= t->parts_sent;
	t->parts_sent = 0;
}
