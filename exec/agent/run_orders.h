/* exec/agent/run_orders.h: makes the node's runs match the controllers' orders. Main thread only. */
#ifndef EXEC_AGENT_RUN_ORDERS_H
#define EXEC_AGENT_RUN_ORDERS_H

#include "exec/agent/runtime/agent.h"

/* Applying the same set again changes nothing. */
void run_orders_apply(struct agent *a, const Mu__OrderSet *set);
/* Ends a run that had started, and whose record is gone, as a node failure. What is left of it is killed. */
void run_orders_end_lost(struct agent *a, const Mu__AttemptOrder *order);

#endif
