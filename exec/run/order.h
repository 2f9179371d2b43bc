/* exec/run/order.h: keeps the latest order of a run in its record. Pure. */
#ifndef EXEC_RUN_ORDER_H
#define EXEC_RUN_ORDER_H

#include <stdbool.h>

#include "proto/base/arena.h"
#include "proto/schema/orders.pb-c.h"

/* A copy of ORDER in ARENA, which has a spec. */
Mu__AttemptOrder *run_order_copy(const Mu__AttemptOrder *order, struct mu_arena *arena);

/* Makes HELD equal to LATEST, except for the resources and the groups that the run has already been given. Pointers
 * into HELD stay valid. Returns whether anything has changed. */
bool run_order_update(Mu__AttemptOrder *held, const Mu__AttemptOrder *latest, struct mu_arena *arena);

#endif
