/* exec/agent/launch/part_report.h: tells the controllers when this node's tasks ended, for a step that has lost its srun.
 *
 * Nobody else knows that. The run's final report repeats it, so a restarted agent need not. */
#ifndef EXEC_AGENT_LAUNCH_PART_REPORT_H
#define EXEC_AGENT_LAUNCH_PART_REPORT_H

#include "exec/agent/runtime/agent.h"

/* Adds at most one message for each run to REPORT. */
void part_report_add(struct agent *a, Mu__ReportAsk *report, struct mu_arena *arena);

/* DONE: the last report need not be sent again. */
void part_report_answered(struct agent_attempt *t, bool done);

#endif
