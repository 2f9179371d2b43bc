/* exec/agent/runtime/orders.h: reads the parts of an order that are sent in a short form. Pure. */
#ifndef EXEC_ORDERS_H
#define EXEC_ORDERS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "proto/base/arena.h"
#include "proto/schema/orders.pb-c.h"

/* Advances *SEQ to the next signal that ORDER still has, and returns that. False if there is none. */
bool exe_orders_next_signal(const Mu__AttemptOrder *order, uint64_t *seq, Mu__RunSignal *ret);
/* Gives each folded order of SET one element of alloc for each node, in ARENA. Only this node's has a name and
 * resources; alloc_repeat stays as the sign of that. False if an order is inconsistent. */
bool exe_orders_unfold(Mu__OrderSet *set, struct mu_arena *arena);

#endif
