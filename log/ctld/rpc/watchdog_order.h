/* log/ctld/rpc/watchdog_order.h: what the answer to a poll tells the node's watchdog (proto/value/freeze_rule.h).
 * Core thread only. */
#ifndef LOG_CTLD_RPC_WATCHDOG_ORDER_H
#define LOG_CTLD_RPC_WATCHDOG_ORDER_H

#include "log/ctld/runtime/ctld.h"

/* Lists the witnesses again if the state has changed; in a large cluster, at most once a second. Returns whether all
 * polls should be answered at once. */
bool ctl_watchdog_refresh(struct ctl *c);

/* Whether the node of P should be told of other witnesses before its poll is due. */
bool ctl_watchdog_has_news(const struct ctl *c, const struct ctl_poll *p);

/* Fills RET, which borrows the witnesses until the next refresh. False if the node has no watchdog. */
bool ctl_watchdog_order(const struct ctl *c, const struct ctl_poll *p, Mu__WatchdogOrder *ret);

#endif
