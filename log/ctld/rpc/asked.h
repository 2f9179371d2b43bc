/* log/ctld/rpc/asked.h: interface of asked.c. */
#ifndef LOG_CTLD_RPC_ASKED_H
#define LOG_CTLD_RPC_ASKED_H

#include "log/ctld/runtime/ctld.h"
#include "log/ctld/runtime/req.h"

/* Puts into the log that OF (borrowed) was asked for, or DENIED, where it is an act of asked.c. Any thread.
 */
void ctl_asked(struct ctl *c, struct ctl_req *of, bool denied);

/* Sends a copy of EVENT, which has its author, to the leader. Nobody waits for the answer. Any thread. */
void ctl_tell_leader(struct ctl *c, Mu__Event *event);

#endif
