/* Detects jobs of Slurm on this node, during a migration. Their step daemons outlive slurmd. */
#ifndef EXEC_AGENT_RUNTIME_SLURM_JOBS_H
#define EXEC_AGENT_RUNTIME_SLURM_JOBS_H

#include <stdbool.h>

/* Whether a slurmstepd runs a step on NODE. Reads only /proc, and at most once in two seconds. Not thread-safe. */
bool slurm_jobs_present(const char *node);

#endif
