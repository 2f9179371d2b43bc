/* log/ctld/rpc/wait.h: commands that wait for a job to start or to end.
 *
 * A wait is checked at once when its job's row changes. All waits are also checked in turn, a slice at a time, for their
 * deadlines and for arrays. So no call costs more because many commands wait. Core thread only. */
#ifndef LOG_CTLD_RPC_WAIT_H
#define LOG_CTLD_RPC_WAIT_H

#include "log/ctld/runtime/ctld.h"

/* Takes REQ. */
void ctl_wait_add(struct ctl *c, struct ctl_req *req);
/* After each entry. */
void ctl_wait_changes(const struct sch_changes *changes);
/* After each round of the loop. */
void ctl_wait_wake(struct ctl *c);
/* Every 20 ms. */
void ctl_wait_housekeeping(struct ctl *c);

#endif
