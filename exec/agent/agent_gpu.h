/* exec/agent/agent_gpu.h: interface of agent_gpu.c. */
#ifndef EXEC_AGENT_AGENT_GPU_H
#define EXEC_AGENT_AGENT_GPU_H

#include "exec/agent/gpu_health.h"

/* Scans the host's GPUs, which may take a minute, and puts them into the inventory. */
void agent_gpu_start(struct agent *a);
void agent_gpu_serve(struct agent *a); /* its descriptor has something */
/* Makes the agent close the GPUs of T, whose steps are over. False: it has not yet; ask again. */
bool agent_gpu_release(struct agent *a, struct agent_attempt *t);
/* Takes OrderSet.gpu_resume_pos. */
void agent_gpu_follow_resume(struct agent *a, uint64_t resume_pos);
/* Scans as soon as possible, even while a prolog or an epilog runs. */
void agent_gpu_rescan(struct agent *a);
/* Says in REGISTRATION why GPUs are not ready or cannot be observed. The text is borrowed. */
void agent_gpu_describe(const struct agent *a, Mu__NodeRegistered *registration);
/* The states of the inventory's units (gpu_health.h), or NULL if the node does not watch its GPUs. */
const struct gpu_health *agent_gpu_health(const struct agent *a);
/* Adds the last sample of each allocated GPU to BEAT, from ARENA. */
void agent_gpu_beat(const struct agent *a, struct mu_arena *arena, Mu__NodeBeat *beat);
/* The agent did not run for PAUSE_USEC, which does not count as the driver's silence. */
void agent_gpu_skip_pause(struct agent *a, int64_t pause_usec);
void agent_gpu_timer(struct agent *a);
int64_t agent_gpu_due(const struct agent *a);
bool agent_gpu_reaped(struct agent *a, pid_t pid);
void agent_gpu_stop(struct agent *a);
/* Prints one line for each device of gres.conf, and for each GPU condition. False: a file that it lists is missing. */
bool agent_gpu_print(const struct agent *a);
void agent_gpu_counts(const Mu__GpuReport *cards, struct mu_buf *out);

#endif
