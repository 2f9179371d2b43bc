/* exec/agent/launch/agent_errand.h: interface of agent_errand.c. */
#ifndef EXEC_AGENT_LAUNCH_AGENT_ERRAND_H
#define EXEC_AGENT_LAUNCH_AGENT_ERRAND_H

#include "exec/agent/launch/program_env.h"
#include "exec/agent/runtime/agent.h"

void agent_errands_apply(struct agent *a, const Mu__OrderSet *set);
/* The name of the record of E's program. */
const char *agent_errand_name(const struct agent_errand *e);
/* The program of E has ended. DETAIL, where it failed, is copied. */
void agent_errand_ended(struct agent *a, struct agent_errand *e, int exit_code, int exit_signal,
			const char *detail);
/* Adds what is done and not told to REPORT, in ARENA; and what came of that report. */
void agent_errands_report(struct agent *a, Mu__ReportAsk *report, struct mu_arena *arena);
/* After a restore: results are reported again if the same errand is still ordered. */
void agent_errands_report_again(struct agent *a);
void agent_errands_told(struct agent *a, bool done);
/* Adds how the job ended, for EpilogSlurmctld. */
void agent_errand_env(const struct agent_errand *e, struct program_env *env);

#endif
