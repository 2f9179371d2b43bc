/* proto/schema/order_bounds.h: bounds of an OrderSet that controllers and agents must agree on. */
#ifndef PROTO_SCHEMA_ORDER_BOUNDS_H
#define PROTO_SCHEMA_ORDER_BOUNDS_H

/* A set has only so many errands, those of the lowest job IDs. An agent runs them side by side. */
enum { MU_ERRANDS_PER_SET = 16 };

#endif
