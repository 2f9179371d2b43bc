/* exec/agent/handover.h: what switch-node must know to give this node back to Slurm while no controller answers. */
#ifndef EXEC_AGENT_HANDOVER_H
#define EXEC_AGENT_HANDOVER_H

#include "exec/agent/runtime/agent.h"

/* Keeps OrderSet.lasting_drain in the spool's file "drain". Blocks on the disk when that has changed. */
void handover_save_drain(const struct agent *a, const Mu__OrderSet *set);

/* muster-agent --list-jobs: prints a line for each run in SPOOL, with the job's ID and "busy"; or "idle" if it is an
 * allocation in which nothing runs; or "unreported" if it has ended, but no controller knows that.
 * Needs no running agent. Returns the exit status. */
int handover_list_jobs(const char *spool);

#endif
