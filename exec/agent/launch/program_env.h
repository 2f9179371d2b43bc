/* exec/agent/launch/program_env.h: the environment of the site programs that the agent runs. */
#ifndef EXEC_AGENT_LAUNCH_PROGRAM_ENV_H
#define EXEC_AGENT_LAUNCH_PROGRAM_ENV_H

#include "exec/agent/runtime/agent.h"
#include "exec/agent/runtime/env.h"

/* Start with only ARENA set, which holds all memory. */
struct program_env {
	struct mu_arena *arena;
	char **entry; /* "NAME=value", terminated by NULL */
	size_t count, capacity;
};

/* Sets or replaces NAME. A value that is NULL, empty or too long for execve is left out. */
void program_env_text(struct program_env *env, const char *name, const char *value);
void program_env_number(struct program_env *env, const char *name, int64_t value);

/* What every program gets. CONTEXT is its SLURM_SCRIPT_CONTEXT, or NULL for RebootProgram, which gets less. */
void program_env_node(struct program_env *env, const struct agent *a, const char *context);

/* The variables of Slurm's prologs, and those of the job's batch script. Nothing comes from the user's environment. */
void program_env_job(struct program_env *env, const struct exe_env_words *node, const Mu__AttemptOrder *job);

/* The options and job-control variables of SPANK plugins. The user chooses them, so all names start with SPANK_. */
void program_env_plugins(struct program_env *env, const Mu__JobSpec *spec);

/* As in Slurm, a job that was terminated has no exit status of its own. STATE is its final state. */
struct agent_codes program_exit_codes(struct agent_codes codes, uint32_t state);

/* What is known once the job's run has ended. Call it after program_env_job. */
void program_env_end(struct program_env *env, const Mu__AttemptOrder *job, struct agent_codes codes);

/* The state in which a run ends for CAUSE (enum mu_end_cause), as far as this node can tell. */
uint32_t program_end_state(const Mu__AttemptOrder *job, uint32_t cause, struct agent_codes codes);

#endif
