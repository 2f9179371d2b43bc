/* exec/agent/launch/phase_report.h: tells the controllers the phases of runs, for muster why.
 *
 * A phase other than running is reported once it has lasted a few seconds, so most runs add nothing to the log. From
 * then on every change is reported at once, so that what the controllers know stays true. Main thread only; the
 * agent's loop turns at least once a second while it has a run. */
#ifndef EXEC_AGENT_LAUNCH_PHASE_REPORT_H
#define EXEC_AGENT_LAUNCH_PHASE_REPORT_H

#include "exec/agent/runtime/agent.h"

/* Appends the phases that are due to REPORT->steps, at most one element for each run. */
void phase_report_add(struct agent *a, Mu__ReportAsk *report, struct mu_arena *arena);
/* The report was answered. DONE: it need not be repeated. */
void phase_report_answered(struct agent_attempt *t, bool done);

#endif
