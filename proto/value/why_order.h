/* proto/value/why_order.h: why one pending job goes before another, in words. Pure; all append to OUT. */
#ifndef PROTO_VALUE_WHY_ORDER_H
#define PROTO_VALUE_WHY_ORDER_H

#include "proto/value/why_factor.h"
#include "proto/value/why_phrases.h"

/* A blank and the sentence on why the first pending job of O goes first; nothing if that is not known. */
void why_print_order(const Mu__Obstacle *o, struct mu_buf *out);
/* A blank and the sentence on the pending jobs that get the limit or quota of O first; nothing if there are none. */
void why_print_queued(const Mu__Obstacle *o, struct mu_buf *out);

#endif
