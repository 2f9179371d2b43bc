/* exec/agent/link_watch.h: the agent's watch on its ports and PCIe links (exec/hardware/link_health.h).
 *
 * A watcher runs only on a host that has or had an adapter, or has GPUs on PCIe. Main thread only. */
#ifndef EXEC_AGENT_LINK_WATCH_H
#define EXEC_AGENT_LINK_WATCH_H

#include "exec/agent/condition_list.h"
#include "exec/agent/runtime/agent.h"

/* Waits up to two seconds for the first scan, so that a node with a dead port does not register as healthy.
 * No other function blocks. */
void link_watch_start(struct agent *a);
void link_watch_stop(void);

/* To poll for reading, or -1. */
int link_watch_fd(void);
/* Call in each turn. IS_READABLE is about that descriptor. */
void link_watch_turn(struct agent *a, bool is_readable);
int64_t link_watch_due(const struct agent *a);
bool link_watch_reaped(pid_t pid);
/* The agent did not run for PAUSE_USEC, which does not count as the watcher's silence. */
void link_watch_skip_pause(int64_t pause_usec);

void link_watch_list(struct condition_list *list);
/* Why the links keep jobs away, with the remedy, or NULL. */
char *link_watch_reason(struct mu_arena *arena);

/* Takes OrderSet.gpu_resume_pos. */
void link_watch_follow_resume(struct agent *a, uint64_t resume_pos);

/* The steps of T are over. False while a scan or a registration may still explain a failure; ask again. */
bool link_watch_release(struct agent *a, struct agent_attempt *t);

#endif
