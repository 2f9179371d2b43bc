/* exec/agent/launch/plugin_host.h: the agent's side of SPANK. Plugins, and plugstack.conf, are opened only by its
 * children: see exec/common/plugin_report.h. */
#ifndef EXEC_AGENT_LAUNCH_PLUGIN_HOST_H
#define EXEC_AGENT_LAUNCH_PLUGIN_HOST_H

#include "exec/agent/runtime/agent.h"
#include "exec/common/plugin_report.h"
#include "log/program/program.h"

/* With MusterSpank, sets ORDER->spank for a step of T. */
void plugin_host_order(const struct agent *a, const struct agent_attempt *t, Mu__StepOrder *order,
		       struct mu_arena *arena);

/* The job's variables that may be given to root's programs. The array is in ARENA. */
char **plugin_host_job_env(const Mu__JobSpec *spec, struct mu_arena *arena, size_t *ret_count);

/* Whether ACTIVE turns on a list of plugins that the node does not use. */
bool plugin_host_misses_stack(const struct agent *a, const Mu__Config *active);

/* Start the slurmd context anew: for a new configuration, or only if it has failed. */
void plugin_host_restart(const struct agent *a);
void plugin_host_retry(const struct agent *a);
/* Starts it anew as a test. Returns MU_EBUSY until a later call has the result: 0, or MU_EIO. */
int plugin_host_check(const struct agent *a, struct mu_err *err);
/* Calls slurmd_exit, and waits a few seconds for it. */
void plugin_host_stop(void);

/* The hook that runs job_prolog or job_epilog within LIMIT_SEC (0: no limit), and the descriptor that it needs, or -1. */
Mu__ProgramHook *plugin_host_hook(Mu__StepOrder *order, bool epilog, uint32_t limit_sec,
				  struct mu_arena *arena);
int plugin_host_report_fd(void);
/* Fills in RET if that hook has run. */
void plugin_host_result(const struct program_status *status, struct exe_plugin_report *ret);

#endif
