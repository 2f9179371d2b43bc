/* proto/value/why_order.h: why one pending job goes before another, in words. Pure; all append to OUT. */
#ifndef PROTO_VALUE_WHY_ORDER_H
#define PROTO_VALUE_WHY_ORDER_H

#include "proto/value/why_phrases.h"

/* One or two words, such as "fair share". */
const char *why_factor_name(Mu__OrderFactor factor);
/* What follows "Job 12 goes first ": "because of fair share: ... (priority 5230 against 1200)". */
void why_print_because(const Mu__QueueOrder *order, struct mu_buf *out);
/* A blank and the sentence on why the first pending job of O goes first; nothing if that is not known. */
void why_print_order(const Mu__Obstacle *o, struct mu_buf *out);
/* A blank and the sentence on the pending jobs that get the limit or quota of O first; nothing if there are none. */
void why_print_queued(const Mu__Obstacle *o, struct mu_buf *out);

#endif
